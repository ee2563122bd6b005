// The views of all APIs. View and Edit take them as type arguments, so no loop can find them.

package relay_test

import (
	"github.com/kafkawire/kafkawire/fastcodec/api/addoffsetstotxn"
	"github.com/kafkawire/kafkawire/fastcodec/api/addpartitionstotxn"
	"github.com/kafkawire/kafkawire/fastcodec/api/addraftvoter"
	"github.com/kafkawire/kafkawire/fastcodec/api/allocateproducerids"
	"github.com/kafkawire/kafkawire/fastcodec/api/alterclientquotas"
	"github.com/kafkawire/kafkawire/fastcodec/api/alterconfigs"
	"github.com/kafkawire/kafkawire/fastcodec/api/alterpartition"
	"github.com/kafkawire/kafkawire/fastcodec/api/alterpartitionreassignments"
	"github.com/kafkawire/kafkawire/fastcodec/api/alterreplicalogdirs"
	"github.com/kafkawire/kafkawire/fastcodec/api/altersharegroupoffsets"
	"github.com/kafkawire/kafkawire/fastcodec/api/alteruserscramcredentials"
	"github.com/kafkawire/kafkawire/fastcodec/api/apiversions"
	"github.com/kafkawire/kafkawire/fastcodec/api/assignreplicastodirs"
	"github.com/kafkawire/kafkawire/fastcodec/api/beginquorumepoch"
	"github.com/kafkawire/kafkawire/fastcodec/api/brokerheartbeat"
	"github.com/kafkawire/kafkawire/fastcodec/api/brokerregistration"
	"github.com/kafkawire/kafkawire/fastcodec/api/consumergroupdescribe"
	"github.com/kafkawire/kafkawire/fastcodec/api/consumergroupheartbeat"
	"github.com/kafkawire/kafkawire/fastcodec/api/controlledshutdown"
	"github.com/kafkawire/kafkawire/fastcodec/api/controllerregistration"
	"github.com/kafkawire/kafkawire/fastcodec/api/createacls"
	"github.com/kafkawire/kafkawire/fastcodec/api/createdelegationtoken"
	"github.com/kafkawire/kafkawire/fastcodec/api/createpartitions"
	"github.com/kafkawire/kafkawire/fastcodec/api/createtopics"
	"github.com/kafkawire/kafkawire/fastcodec/api/deleteacls"
	"github.com/kafkawire/kafkawire/fastcodec/api/deletegroups"
	"github.com/kafkawire/kafkawire/fastcodec/api/deleterecords"
	"github.com/kafkawire/kafkawire/fastcodec/api/deletesharegroupoffsets"
	"github.com/kafkawire/kafkawire/fastcodec/api/deletesharegroupstate"
	"github.com/kafkawire/kafkawire/fastcodec/api/deletetopics"
	"github.com/kafkawire/kafkawire/fastcodec/api/describeacls"
	"github.com/kafkawire/kafkawire/fastcodec/api/describeclientquotas"
	"github.com/kafkawire/kafkawire/fastcodec/api/describecluster"
	"github.com/kafkawire/kafkawire/fastcodec/api/describeconfigs"
	"github.com/kafkawire/kafkawire/fastcodec/api/describedelegationtoken"
	"github.com/kafkawire/kafkawire/fastcodec/api/describegroups"
	"github.com/kafkawire/kafkawire/fastcodec/api/describelogdirs"
	"github.com/kafkawire/kafkawire/fastcodec/api/describeproducers"
	"github.com/kafkawire/kafkawire/fastcodec/api/describequorum"
	"github.com/kafkawire/kafkawire/fastcodec/api/describesharegroupoffsets"
	"github.com/kafkawire/kafkawire/fastcodec/api/describetopicpartitions"
	"github.com/kafkawire/kafkawire/fastcodec/api/describetransactions"
	"github.com/kafkawire/kafkawire/fastcodec/api/describeuserscramcredentials"
	"github.com/kafkawire/kafkawire/fastcodec/api/electleaders"
	"github.com/kafkawire/kafkawire/fastcodec/api/endquorumepoch"
	"github.com/kafkawire/kafkawire/fastcodec/api/endtxn"
	"github.com/kafkawire/kafkawire/fastcodec/api/envelope"
	"github.com/kafkawire/kafkawire/fastcodec/api/expiredelegationtoken"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetch"
	"github.com/kafkawire/kafkawire/fastcodec/api/fetchsnapshot"
	"github.com/kafkawire/kafkawire/fastcodec/api/findcoordinator"
	"github.com/kafkawire/kafkawire/fastcodec/api/gettelemetrysubscriptions"
	"github.com/kafkawire/kafkawire/fastcodec/api/heartbeat"
	"github.com/kafkawire/kafkawire/fastcodec/api/incrementalalterconfigs"
	"github.com/kafkawire/kafkawire/fastcodec/api/initializesharegroupstate"
	"github.com/kafkawire/kafkawire/fastcodec/api/initproducerid"
	"github.com/kafkawire/kafkawire/fastcodec/api/joingroup"
	"github.com/kafkawire/kafkawire/fastcodec/api/leaderandisr"
	"github.com/kafkawire/kafkawire/fastcodec/api/leavegroup"
	"github.com/kafkawire/kafkawire/fastcodec/api/listconfigresources"
	"github.com/kafkawire/kafkawire/fastcodec/api/listgroups"
	"github.com/kafkawire/kafkawire/fastcodec/api/listoffsets"
	"github.com/kafkawire/kafkawire/fastcodec/api/listpartitionreassignments"
	"github.com/kafkawire/kafkawire/fastcodec/api/listtransactions"
	"github.com/kafkawire/kafkawire/fastcodec/api/metadata"
	"github.com/kafkawire/kafkawire/fastcodec/api/offsetcommit"
	"github.com/kafkawire/kafkawire/fastcodec/api/offsetdelete"
	"github.com/kafkawire/kafkawire/fastcodec/api/offsetfetch"
	"github.com/kafkawire/kafkawire/fastcodec/api/offsetforleaderepoch"
	"github.com/kafkawire/kafkawire/fastcodec/api/produce"
	"github.com/kafkawire/kafkawire/fastcodec/api/pushtelemetry"
	"github.com/kafkawire/kafkawire/fastcodec/api/readsharegroupstate"
	"github.com/kafkawire/kafkawire/fastcodec/api/readsharegroupstatesummary"
	"github.com/kafkawire/kafkawire/fastcodec/api/removeraftvoter"
	"github.com/kafkawire/kafkawire/fastcodec/api/renewdelegationtoken"
	"github.com/kafkawire/kafkawire/fastcodec/api/saslauthenticate"
	"github.com/kafkawire/kafkawire/fastcodec/api/saslhandshake"
	"github.com/kafkawire/kafkawire/fastcodec/api/shareacknowledge"
	"github.com/kafkawire/kafkawire/fastcodec/api/sharefetch"
	"github.com/kafkawire/kafkawire/fastcodec/api/sharegroupdescribe"
	"github.com/kafkawire/kafkawire/fastcodec/api/sharegroupheartbeat"
	"github.com/kafkawire/kafkawire/fastcodec/api/stopreplica"
	"github.com/kafkawire/kafkawire/fastcodec/api/streamsgroupdescribe"
	"github.com/kafkawire/kafkawire/fastcodec/api/streamsgroupheartbeat"
	"github.com/kafkawire/kafkawire/fastcodec/api/streamsgrouptopologydescriptionupdate"
	"github.com/kafkawire/kafkawire/fastcodec/api/syncgroup"
	"github.com/kafkawire/kafkawire/fastcodec/api/txnoffsetcommit"
	"github.com/kafkawire/kafkawire/fastcodec/api/unregisterbroker"
	"github.com/kafkawire/kafkawire/fastcodec/api/unregistercontroller"
	"github.com/kafkawire/kafkawire/fastcodec/api/updatefeatures"
	"github.com/kafkawire/kafkawire/fastcodec/api/updatemetadata"
	"github.com/kafkawire/kafkawire/fastcodec/api/updateraftvoter"
	"github.com/kafkawire/kafkawire/fastcodec/api/vote"
	"github.com/kafkawire/kafkawire/fastcodec/api/writesharegroupstate"
	"github.com/kafkawire/kafkawire/fastcodec/api/writetxnmarkers"
)

// typedAPIs is in the order of the API keys.
var typedAPIs = []typedAPI{
	{typedAs((*produce.Request).BorrowTo), typedAs((*produce.Response).BorrowTo)},
	{typedAs((*fetch.Request).BorrowTo), typedAs((*fetch.Response).BorrowTo)},
	{typedAs((*listoffsets.Request).BorrowTo), typedAs((*listoffsets.Response).BorrowTo)},
	{typedAs((*metadata.Request).BorrowTo), typedAs((*metadata.Response).BorrowTo)},
	{typedAs((*leaderandisr.Request).BorrowTo), typedAs((*leaderandisr.Response).BorrowTo)},
	{typedAs((*stopreplica.Request).BorrowTo), typedAs((*stopreplica.Response).BorrowTo)},
	{typedAs((*updatemetadata.Request).BorrowTo), typedAs((*updatemetadata.Response).BorrowTo)},
	{typedAs((*controlledshutdown.Request).BorrowTo), typedAs((*controlledshutdown.Response).BorrowTo)},
	{typedAs((*offsetcommit.Request).BorrowTo), typedAs((*offsetcommit.Response).BorrowTo)},
	{typedAs((*offsetfetch.Request).BorrowTo), typedAs((*offsetfetch.Response).BorrowTo)},
	{typedAs((*findcoordinator.Request).BorrowTo), typedAs((*findcoordinator.Response).BorrowTo)},
	{typedAs((*joingroup.Request).BorrowTo), typedAs((*joingroup.Response).BorrowTo)},
	{typedAs((*heartbeat.Request).BorrowTo), typedAs((*heartbeat.Response).BorrowTo)},
	{typedAs((*leavegroup.Request).BorrowTo), typedAs((*leavegroup.Response).BorrowTo)},
	{typedAs((*syncgroup.Request).BorrowTo), typedAs((*syncgroup.Response).BorrowTo)},
	{typedAs((*describegroups.Request).BorrowTo), typedAs((*describegroups.Response).BorrowTo)},
	{typedAs((*listgroups.Request).BorrowTo), typedAs((*listgroups.Response).BorrowTo)},
	{typedAs((*saslhandshake.Request).BorrowTo), typedAs((*saslhandshake.Response).BorrowTo)},
	{typedAs((*apiversions.Request).BorrowTo), typedAs((*apiversions.Response).BorrowTo)},
	{typedAs((*createtopics.Request).BorrowTo), typedAs((*createtopics.Response).BorrowTo)},
	{typedAs((*deletetopics.Request).BorrowTo), typedAs((*deletetopics.Response).BorrowTo)},
	{typedAs((*deleterecords.Request).BorrowTo), typedAs((*deleterecords.Response).BorrowTo)},
	{typedAs((*initproducerid.Request).BorrowTo), typedAs((*initproducerid.Response).BorrowTo)},
	{typedAs((*offsetforleaderepoch.Request).BorrowTo), typedAs((*offsetforleaderepoch.Response).BorrowTo)},
	{typedAs((*addpartitionstotxn.Request).BorrowTo), typedAs((*addpartitionstotxn.Response).BorrowTo)},
	{typedAs((*addoffsetstotxn.Request).BorrowTo), typedAs((*addoffsetstotxn.Response).BorrowTo)},
	{typedAs((*endtxn.Request).BorrowTo), typedAs((*endtxn.Response).BorrowTo)},
	{typedAs((*writetxnmarkers.Request).BorrowTo), typedAs((*writetxnmarkers.Response).BorrowTo)},
	{typedAs((*txnoffsetcommit.Request).BorrowTo), typedAs((*txnoffsetcommit.Response).BorrowTo)},
	{typedAs((*describeacls.Request).BorrowTo), typedAs((*describeacls.Response).BorrowTo)},
	{typedAs((*createacls.Request).BorrowTo), typedAs((*createacls.Response).BorrowTo)},
	{typedAs((*deleteacls.Request).BorrowTo), typedAs((*deleteacls.Response).BorrowTo)},
	{typedAs((*describeconfigs.Request).BorrowTo), typedAs((*describeconfigs.Response).BorrowTo)},
	{typedAs((*alterconfigs.Request).BorrowTo), typedAs((*alterconfigs.Response).BorrowTo)},
	{typedAs((*alterreplicalogdirs.Request).BorrowTo), typedAs((*alterreplicalogdirs.Response).BorrowTo)},
	{typedAs((*describelogdirs.Request).BorrowTo), typedAs((*describelogdirs.Response).BorrowTo)},
	{typedAs((*saslauthenticate.Request).BorrowTo), typedAs((*saslauthenticate.Response).BorrowTo)},
	{typedAs((*createpartitions.Request).BorrowTo), typedAs((*createpartitions.Response).BorrowTo)},
	{typedAs((*createdelegationtoken.Request).BorrowTo), typedAs((*createdelegationtoken.Response).BorrowTo)},
	{typedAs((*renewdelegationtoken.Request).BorrowTo), typedAs((*renewdelegationtoken.Response).BorrowTo)},
	{typedAs((*expiredelegationtoken.Request).BorrowTo), typedAs((*expiredelegationtoken.Response).BorrowTo)},
	{typedAs((*describedelegationtoken.Request).BorrowTo), typedAs((*describedelegationtoken.Response).BorrowTo)},
	{typedAs((*deletegroups.Request).BorrowTo), typedAs((*deletegroups.Response).BorrowTo)},
	{typedAs((*electleaders.Request).BorrowTo), typedAs((*electleaders.Response).BorrowTo)},
	{typedAs((*incrementalalterconfigs.Request).BorrowTo), typedAs((*incrementalalterconfigs.Response).BorrowTo)},
	{typedAs((*alterpartitionreassignments.Request).BorrowTo), typedAs((*alterpartitionreassignments.Response).BorrowTo)},
	{typedAs((*listpartitionreassignments.Request).BorrowTo), typedAs((*listpartitionreassignments.Response).BorrowTo)},
	{typedAs((*offsetdelete.Request).BorrowTo), typedAs((*offsetdelete.Response).BorrowTo)},
	{typedAs((*describeclientquotas.Request).BorrowTo), typedAs((*describeclientquotas.Response).BorrowTo)},
	{typedAs((*alterclientquotas.Request).BorrowTo), typedAs((*alterclientquotas.Response).BorrowTo)},
	{typedAs((*describeuserscramcredentials.Request).BorrowTo), typedAs((*describeuserscramcredentials.Response).BorrowTo)},
	{typedAs((*alteruserscramcredentials.Request).BorrowTo), typedAs((*alteruserscramcredentials.Response).BorrowTo)},
	{typedAs((*vote.Request).BorrowTo), typedAs((*vote.Response).BorrowTo)},
	{typedAs((*beginquorumepoch.Request).BorrowTo), typedAs((*beginquorumepoch.Response).BorrowTo)},
	{typedAs((*endquorumepoch.Request).BorrowTo), typedAs((*endquorumepoch.Response).BorrowTo)},
	{typedAs((*describequorum.Request).BorrowTo), typedAs((*describequorum.Response).BorrowTo)},
	{typedAs((*alterpartition.Request).BorrowTo), typedAs((*alterpartition.Response).BorrowTo)},
	{typedAs((*updatefeatures.Request).BorrowTo), typedAs((*updatefeatures.Response).BorrowTo)},
	{typedAs((*envelope.Request).BorrowTo), typedAs((*envelope.Response).BorrowTo)},
	{typedAs((*fetchsnapshot.Request).BorrowTo), typedAs((*fetchsnapshot.Response).BorrowTo)},
	{typedAs((*describecluster.Request).BorrowTo), typedAs((*describecluster.Response).BorrowTo)},
	{typedAs((*describeproducers.Request).BorrowTo), typedAs((*describeproducers.Response).BorrowTo)},
	{typedAs((*brokerregistration.Request).BorrowTo), typedAs((*brokerregistration.Response).BorrowTo)},
	{typedAs((*brokerheartbeat.Request).BorrowTo), typedAs((*brokerheartbeat.Response).BorrowTo)},
	{typedAs((*unregisterbroker.Request).BorrowTo), typedAs((*unregisterbroker.Response).BorrowTo)},
	{typedAs((*describetransactions.Request).BorrowTo), typedAs((*describetransactions.Response).BorrowTo)},
	{typedAs((*listtransactions.Request).BorrowTo), typedAs((*listtransactions.Response).BorrowTo)},
	{typedAs((*allocateproducerids.Request).BorrowTo), typedAs((*allocateproducerids.Response).BorrowTo)},
	{typedAs((*consumergroupheartbeat.Request).BorrowTo), typedAs((*consumergroupheartbeat.Response).BorrowTo)},
	{typedAs((*consumergroupdescribe.Request).BorrowTo), typedAs((*consumergroupdescribe.Response).BorrowTo)},
	{typedAs((*controllerregistration.Request).BorrowTo), typedAs((*controllerregistration.Response).BorrowTo)},
	{typedAs((*gettelemetrysubscriptions.Request).BorrowTo), typedAs((*gettelemetrysubscriptions.Response).BorrowTo)},
	{typedAs((*pushtelemetry.Request).BorrowTo), typedAs((*pushtelemetry.Response).BorrowTo)},
	{typedAs((*assignreplicastodirs.Request).BorrowTo), typedAs((*assignreplicastodirs.Response).BorrowTo)},
	{typedAs((*listconfigresources.Request).BorrowTo), typedAs((*listconfigresources.Response).BorrowTo)},
	{typedAs((*describetopicpartitions.Request).BorrowTo), typedAs((*describetopicpartitions.Response).BorrowTo)},
	{typedAs((*sharegroupheartbeat.Request).BorrowTo), typedAs((*sharegroupheartbeat.Response).BorrowTo)},
	{typedAs((*sharegroupdescribe.Request).BorrowTo), typedAs((*sharegroupdescribe.Response).BorrowTo)},
	{typedAs((*sharefetch.Request).BorrowTo), typedAs((*sharefetch.Response).BorrowTo)},
	{typedAs((*shareacknowledge.Request).BorrowTo), typedAs((*shareacknowledge.Response).BorrowTo)},
	{typedAs((*addraftvoter.Request).BorrowTo), typedAs((*addraftvoter.Response).BorrowTo)},
	{typedAs((*removeraftvoter.Request).BorrowTo), typedAs((*removeraftvoter.Response).BorrowTo)},
	{typedAs((*updateraftvoter.Request).BorrowTo), typedAs((*updateraftvoter.Response).BorrowTo)},
	{typedAs((*initializesharegroupstate.Request).BorrowTo), typedAs((*initializesharegroupstate.Response).BorrowTo)},
	{typedAs((*readsharegroupstate.Request).BorrowTo), typedAs((*readsharegroupstate.Response).BorrowTo)},
	{typedAs((*writesharegroupstate.Request).BorrowTo), typedAs((*writesharegroupstate.Response).BorrowTo)},
	{typedAs((*deletesharegroupstate.Request).BorrowTo), typedAs((*deletesharegroupstate.Response).BorrowTo)},
	{typedAs((*readsharegroupstatesummary.Request).BorrowTo), typedAs((*readsharegroupstatesummary.Response).BorrowTo)},
	{typedAs((*streamsgroupheartbeat.Request).BorrowTo), typedAs((*streamsgroupheartbeat.Response).BorrowTo)},
	{typedAs((*streamsgroupdescribe.Request).BorrowTo), typedAs((*streamsgroupdescribe.Response).BorrowTo)},
	{typedAs((*describesharegroupoffsets.Request).BorrowTo), typedAs((*describesharegroupoffsets.Response).BorrowTo)},
	{typedAs((*altersharegroupoffsets.Request).BorrowTo), typedAs((*altersharegroupoffsets.Response).BorrowTo)},
	{typedAs((*deletesharegroupoffsets.Request).BorrowTo), typedAs((*deletesharegroupoffsets.Response).BorrowTo)},
	{typedAs((*streamsgrouptopologydescriptionupdate.Request).BorrowTo), typedAs((*streamsgrouptopologydescriptionupdate.Response).BorrowTo)},
	{typedAs((*unregistercontroller.Request).BorrowTo), typedAs((*unregistercontroller.Response).BorrowTo)},
}
