//! An in-process network that uses direct function calls.

use std::future::Future;
use std::sync::{Arc, OnceLock};

use openraft::alias::{SnapshotOf, VoteOf};
use openraft::errors::{RPCError, ReplicationClosed, StreamingError, Unreachable};
use openraft::network::{RPCOption, RaftNetworkFactory, RaftNetworkV2};
use openraft::raft::{AppendEntriesRequest, AppendResult, SnapshotResponse, VoteRequest, VoteResponse};
use openraft::{OptionalSend, Raft};

use crate::state_machine::EmptyStateMachine;
use crate::types::Types;

pub type Node = Raft<Types, EmptyStateMachine>;

/// Holds all nodes after `join`, indexed by node ID.
#[derive(Clone, Default)]
pub struct Network(Arc<OnceLock<Vec<Node>>>);

impl Network {
    /// Makes the nodes reachable. May be called only once.
    pub fn join(&self, nodes: Vec<Node>) {
        assert!(self.0.set(nodes).is_ok(), "join was called twice");
    }
}

/// A connection to one node.
pub struct Link {
    network: Network,
    target: usize,
}

impl Link {
    fn node(&self) -> Result<&Node, Unreachable<Types>> {
        let nodes = self.network.0.get().ok_or_else(|| unreachable("the group is not complete yet"))?;
        Ok(&nodes[self.target])
    }
}

fn unreachable(reason: impl ToString) -> Unreachable<Types> {
    Unreachable::from_string(reason)
}

impl RaftNetworkFactory<Types> for Network {
    type Network = Link;

    async fn new_client(&mut self, target: u64, _: &()) -> Link {
        Link { network: self.clone(), target: target as usize }
    }
}

impl RaftNetworkV2<Types> for Link {
    type SnapshotData = ();

    async fn append_entries(&mut self, request: AppendEntriesRequest<Types>, _: RPCOption) -> Result<AppendResult<Types>, RPCError<Types>> {
        Ok(self.node()?.append_entries(request).await.map_err(unreachable)?)
    }

    async fn vote(&mut self, request: VoteRequest<Types>, _: RPCOption) -> Result<VoteResponse<Types>, RPCError<Types>> {
        Ok(self.node()?.vote(request).await.map_err(unreachable)?)
    }

    async fn full_snapshot(
        &mut self,
        vote: VoteOf<Types>,
        snapshot: SnapshotOf<Types, ()>,
        _: impl Future<Output = ReplicationClosed> + OptionalSend + 'static,
        _: RPCOption,
    ) -> Result<SnapshotResponse<Types>, StreamingError<Types>> {
        Ok(self.node()?.install_full_snapshot(vote, snapshot).await.map_err(unreachable)?)
    }
}
