// New topics. The controller answers CreateTopics before the brokers know of them.

package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kadm"
)

// createTopics creates topics, and waits for their leaders.
func createTopics(ctx context.Context, a *kadm.Client, partitions int, replicas int16, topics ...string) error {
	created, err := a.CreateTopics(ctx, int32(partitions), replicas, nil, topics...)
	if err := errors.Join(err, created.Error()); err != nil {
		return err
	}
	return awaitLeaders(ctx, a, partitions, topics...)
}

// awaitLeaders waits until a leader answers for each partition of some new topics. Before that, a
// broker drops the partition's records, and a producer with acks 0 doesn't notice.
func awaitLeaders(ctx context.Context, a *kadm.Client, partitions int, topics ...string) error {
	return until(ctx, fmt.Sprint("leaders of ", topics), func(ctx context.Context) (bool, error) {
		ends, err := a.ListEndOffsets(ctx, topics...)
		err = errors.Join(err, ends.Error())
		for _, topic := range topics {
			if len(ends[topic]) != partitions {
				return false, err
			}
		}
		return err == nil, err
	})
}
