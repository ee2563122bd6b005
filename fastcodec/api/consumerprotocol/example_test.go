package consumerprotocol_test

import (
	"fmt"
	"log"

	"github.com/kafkawire/kafkawire/fastcodec/api/consumerprotocol"
	"github.com/kafkawire/kafkawire/fastcodec/api/describegroups"
)

// Print which member of a group owns which partitions.
func Example() {
	var resp describegroups.Response
	if err := resp.Parse(describedGroup(), 5); err != nil { // or ask the group's coordinator with package client
		log.Fatal(err)
	}
	for group := range resp.Groups().All() {
		if err := printOwners(group); err != nil {
			log.Fatalf("group %q: %v", group.GroupID(), err)
		}
	}
	// Output:
	// group "billing" is "Stable"
	// "reader-1" owns "orders" [0 2]
	// "reader-2" owns "orders" [1]
	// "reader-3" owns nothing
}

func printOwners(group describegroups.ResponseGroup) error {
	if err := group.ErrorCode().Err(); err != nil {
		return err
	}
	// Only a stable group shows its assignments.
	fmt.Printf("group %q is %q\n", group.GroupID(), group.GroupState())
	if string(group.ProtocolType()) != "consumer" {
		return nil // others, such as the workers of Kafka Connect, have their own formats
	}
	var assignment consumerprotocol.Assignment
	for member := range group.Members().All() {
		if err := assignment.ParseVersioned(member.MemberAssignment()); err != nil {
			return fmt.Errorf("member %q: %w", member.MemberID(), err)
		}
		if assignment.Topics().Len() == 0 {
			fmt.Printf("%q owns nothing\n", member.MemberID())
		}
		for t := range assignment.Topics().All() {
			fmt.Printf("%q owns %q %v\n", member.MemberID(), t.Topic(), t.Partitions().AppendTo(nil))
		}
	}
	return nil
}

// describedGroup stands for the body of a broker's response.
func describedGroup() []byte {
	resp := describegroups.ResponseData{Groups: []describegroups.ResponseGroupData{{
		GroupID:      []byte("billing"),
		GroupState:   []byte("Stable"),
		ProtocolType: []byte("consumer"),
		Members: []describegroups.ResponseMemberData{
			{MemberID: []byte("reader-1"), MemberAssignment: assign("orders", 0, 2)},
			{MemberID: []byte("reader-2"), MemberAssignment: assign("orders", 1)},
			{MemberID: []byte("reader-3")}, // idle
		},
	}}}
	body, err := resp.AppendTo(nil, 5)
	if err != nil {
		log.Fatal(err)
	}
	return body
}

// assign returns an assignment as a group's leader sends it in SyncGroup.
func assign(topic string, partitions ...int32) []byte {
	assignment := consumerprotocol.AssignmentData{
		Topics: []consumerprotocol.AssignmentTopicData{{Topic: []byte(topic), Partitions: partitions}},
	}
	b, err := assignment.AppendVersioned(nil, 0)
	if err != nil {
		log.Fatal(err)
	}
	return b
}
