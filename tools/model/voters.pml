/*
 * A Spin model of who may vote: Raft with more data directories than node IDs, and with
 * configurations that take effect when they are applied. test/voters.long.test.ts lists the runs.
 * Read `steps`, at the end, first.
 *
 * Nothing forces a step, which covers crashes, partitions and lost messages. A wiped disk is a
 * directory that takes no further step, while another one has its node ID. If both continue, they
 * are duplicate processes. A message for a node ID can reach any directory with that ID.
 *
 * Two assertions are checked:
 *   oneLeaderPerTerm  No term has two leaders.
 *   noWriteIsLost     A later leader has every committed entry, and none commits a different one.
 *
 * The searches have these bounds:
 *   Initial state                                             Node IDs  Directories  Terms  Entries
 *   All storage IDs are recorded                              3         4            2      4
 *   The same, with a third term but no whole move             3         4            3      2
 *   The same, with two directories for each voter             2         4            3      4
 *   A bootstrap, with one or two coordinators                 3         4            2      4
 *   A restored cluster                                        3         4            2      4
 *   A former member is added again                            3         4            2      4
 *   Not searched: three terms together with a whole move      3         4            3      4
 *
 * A whole move clears a member's vote, and then gives it to another directory. Neither search with
 * three terms covers one: the first has too few entries, and the two voters of the second have no
 * quorum once a vote is cleared.
 *
 * The model is written by hand, so it checks the rules and not the code. Four entries allow one
 * move of a vote. It leaves out liveness, snapshots, removals, joint configurations, pre-votes,
 * heartbeats, leadership transfers, reads, leases, the barrier entry of a repair, the bootstrap's
 * handshakes, and cloned or reverted volumes. Writes to disk are atomic, requests carry their
 * sender's current state, and an acknowledgement arrives at once or never. Empty directories start
 * as recovering, which a `RaftNode` does only with `recoverIfEmpty`.
 *
 * A run sets its parameters with -D. To print a counterexample:
 *   spin -DWEAKENED=MoveInOneChange -o2 -run -E voters.pml && ./pan -S
 */

/* ---- Parameters ---- */

#ifndef IDS
#define IDS 3
#endif
#ifndef DIRECTORIES
#define DIRECTORIES (IDS + 1)
#endif
#ifndef TERMS
#define TERMS 2
#endif
#ifndef ENTRIES
#define ENTRIES 4
#endif

/* The values of START, which is the initial state. */
#define Recorded 0        /* Every voter's storage ID is applied. */
#define Bootstrap 1       /* The first entry will record the storage IDs. */
#define TwoCoordinators 2 /* The same, but both directories of node 0 have created a cluster. */
#define Restored 3        /* No storage ID is recorded. The leader records one at a time. */
#define FormerMember 4    /* Node 0 returns as a learner. Both its directories have voted before. */
#ifndef START
#define START Recorded
#endif

/* The values of WEAKENED. Each breaks one rule, and is explained where it is used. */
#define CountVotesByNodeId 1
#define CountAcksByNodeId 2
#define CountMisdeliveredVotes 3
#define MoveInOneChange 4
#define ForgetPreviousCommit 5
#define VoteWhileRecovering 6
#define CountAcksWhileRecovering 7
#define RecordWhileRecovering 8
#define BootstrapWithMajority 9
#define PromoteUnrecorded 10
#ifndef WEAKENED
#define WEAKENED 0
#endif

/* ---- State ---- */

/* A directory's number is its storage ID. Those from IDS on repeat the node IDs 0, 1 and so on. */
#define nodeId(directory) ((directory) % IDS)

/* A set of directories or terms is a bit mask. */
#define only(member) (1 << (member))
#define has(set, member) (((set) >> (member)) & 1)

/* For each node ID, a configuration has a storage ID or one of these. */
#define Unrecorded 253 /* Any directory with the node ID counts. */
#define Cleared 254    /* No directory counts, but the quorum keeps its size. */
#define NotVoter 255

#define None 255

mtype = { Follower, Candidate, Leader, Write, Change, FirstEntry };

typedef Entry {
  byte term;
  mtype kind;
  byte member; /* The node ID that a Change affects. */
  byte value;  /* Its new value. In a FirstEntry, the set of directories that voted. */
  byte acks    /* The directories that store an uncommitted entry. Only its leader has this. */
};

typedef Node {
  byte cluster;
  bool isRecovering; /* The directory started empty, and no leader has repaired it yet. */
  byte currentTerm;
  byte votedFor = None;
  Entry log[ENTRIES];
  byte length;
  mtype role = Follower;
  byte applied; /* The number of applied entries of a candidate or a leader. */
  byte votes    /* The directories whose votes a candidate has received. */
};

Node nodes[DIRECTORIES];

/* The history that the assertions compare with. An index and a term identify an entry. */
byte committedTerms[ENTRIES], committedLength, lastCommitTerm, termsWithLeader;

/* Temporary values of one step. They are not part of the state. */
hidden byte i, j, at, configuration[IDS], lastChange, previousChange, committedPrefix;
hidden byte voterCount, responseCount, hasResponded, hasQuorum;
hidden byte oneLeaderPerTerm, noWriteIsLost, replacementNeverCommits;

/* In each step, directory `self` acts alone or on directory `other`. */
#define me nodes[self]
#define peer nodes[other]
#define isConnected (nodeId(self) != nodeId(other) && me.cluster == peer.cluster)
#define isBootstrap (START == Bootstrap || START == TwoCoordinators)

/* ---- Configurations and quorums ---- */

/* Finds the lengths at which this log's last two changes and its committed entries end. */
inline scanLog() {
  lastChange = 0; previousChange = 0; committedPrefix = 0;
  for (i : 0 .. me.length - 1) {
    if
    :: me.log[i].kind != Write -> previousChange = lastChange; lastChange = i + 1
    :: else
    fi;
    if
    :: me.log[i].term == committedTerms[i] -> committedPrefix = i + 1
    :: else
    fi
  }
  skip /* Spin does not allow a loop at the end of a d_step. */
}

/* Sets `configuration` to the result of applying the first `count` entries. */
inline loadConfiguration(count) {
  for (i : 0 .. IDS - 1) {
    if
    :: isBootstrap || START == Restored -> configuration[i] = Unrecorded
    :: START == FormerMember && i == 0 -> configuration[i] = NotVoter
    :: else -> configuration[i] = i
    fi
  }
  for (i : 0 .. count - 1) {
    if
    :: me.log[i].kind == Change -> configuration[me.log[i].member] = me.log[i].value
    :: me.log[i].kind == FirstEntry ->
      for (j : 0 .. DIRECTORIES - 1) {
        if
        :: has(me.log[i].value, j) -> configuration[nodeId(j)] = j
        :: else
        fi
      }
    :: else
    fi
  }
  skip
}

/* The central rule: once a voter's storage ID is recorded, only that directory counts. */
#define recordOf(directory) configuration[nodeId(directory)]
#define counts(directory) (recordOf(directory) == directory || recordOf(directory) == Unrecorded)

/* Sets `hasQuorum` to whether a set of directories is a majority of `configuration`. */
inline tally(responders, ignoresStorageIds) {
  voterCount = 0; responseCount = 0;
  for (i : 0 .. IDS - 1) {
    hasResponded = false;
    for (j : 0 .. DIRECTORIES - 1) {
      hasResponded = hasResponded ||
        (nodeId(j) == i && has(responders, j) && (counts(j) || ignoresStorageIds))
    }
    if
    :: configuration[i] != NotVoter -> voterCount++; responseCount = responseCount + hasResponded
    :: else
    fi
  }
  hasQuorum = 2 * responseCount > voterCount
}

/* ---- Replication ---- */

inline becomeFollower(node, newTerm) {
  if
  :: node.currentTerm < newTerm -> node.currentTerm = newTerm; node.votedFor = None
  :: else
  fi;
  node.role = Follower; node.applied = 0; node.votes = 0;
  for (i : 0 .. ENTRIES - 1) { node.log[i].acks = 0 }
  skip
}

inline setEntry(entry, newTerm, newKind, newMember, newValue) {
  entry.term = newTerm; entry.kind = newKind; entry.member = newMember; entry.value = newValue
}

#define mayAppend (me.role == Leader && me.length < ENTRIES)

inline append(entryKind, entryMember, entryValue) {
  setEntry(me.log[me.length], me.currentTerm, entryKind, entryMember, entryValue);
  me.log[me.length].acks = only(self);
  printf("%d appends entry %d\n", self, me.length);
  me.length++
}

/* Commits each entry of the leader's term that a quorum stores, with the entries before it. */
inline advanceCommit() {
  loadConfiguration(me.applied);
  for (at : 0 .. me.length - 1) {
    hasQuorum = false;
    if
    :: me.log[at].acks != 0 -> tally(me.log[at].acks, WEAKENED == CountAcksByNodeId)
    :: else
    fi;
    if
    :: hasQuorum -> commit()
    :: else
    fi
  }
  skip
}

inline commit() {
  printf("%d commits entry %d\n", self, at);
  for (i : 0 .. at) {
    noWriteIsLost = i >= committedLength || committedTerms[i] == me.log[i].term;
    assert(noWriteIsLost);
    committedTerms[i] = me.log[i].term;
    me.log[i].acks = 0
  }
#ifdef WITNESS
  /* This must fail, which shows that the bounds leave room for a whole move and an election. */
  replacementNeverCommits = self < IDS;
  assert(replacementNeverCommits);
#endif
  if
  :: at >= committedLength ->
    committedLength = at + 1;
    lastCommitTerm = (me.currentTerm > lastCommitTerm -> me.currentTerm : lastCommitTerm)
  :: else
  fi
}

/*
 * Sends the first entry that the peer lacks. A recovering directory must not count by node ID,
 * because the member's other directory could elect a leader that lacks the entry. The code is
 * stricter: of an unrecorded member, a leader counts only the first directory that responds.
 */
inline replicate() {
  me.role == Leader && isConnected && peer.currentTerm <= me.currentTerm;
  becomeFollower(peer, me.currentTerm);
  at = 0;
  do
  :: at < me.length && me.log[at].term == peer.log[at].term -> at++
  :: else -> break
  od;
  if
  :: at < me.length ->
    for (i : at .. ENTRIES - 1) { setEntry(peer.log[i], 0, 0, 0, 0) }
    setEntry(peer.log[at], me.log[at].term, me.log[at].kind, me.log[at].member, me.log[at].value);
    peer.length = at + 1;
    printf("%d stores entry %d from %d\n", other, at, self);
    if
    :: me.log[at].acks != 0 && (!peer.isRecovering || WEAKENED == CountAcksWhileRecovering) ->
      me.log[at].acks = me.log[at].acks | only(other);
      advanceCommit()
    :: else
    fi
  :: else
  fi
}

/* ---- Elections ---- */

/* An empty directory has lost its member's log. A candidate that counts by node ID cannot tell. */
#define mayVote(node) (!node.isRecovering || WEAKENED == VoteWhileRecovering)
#define lastTerm(node) (node.length == 0 -> 0 : node.log[node.length - 1].term)
#define isUpToDate \
  (lastTerm(me) > lastTerm(peer) || (lastTerm(me) == lastTerm(peer) && me.length >= peer.length))

/*
 * A candidate may not know that the last change in its log is committed. It has applied the one
 * before, because the write that stores a change also records that the previous one is committed.
 */
inline campaign(knowsLastCommit) {
  self == other && mayVote(me) && me.currentTerm < TERMS;
  scanLog();
  if
  :: knowsLastCommit && lastChange <= committedPrefix -> at = lastChange
  :: else -> at = (WEAKENED == ForgetPreviousCommit -> 0 : previousChange)
  fi;
  loadConfiguration(at);
  if
  :: counts(self) ->
    becomeFollower(me, me.currentTerm + 1);
    me.role = Candidate; me.applied = at; me.votedFor = self; me.votes = only(self);
    printf("%d campaigns in term %d with %d entries applied\n", self, me.currentTerm, at)
  :: else
  fi
}

/* A voter does not look up the candidate's storage ID, because its configuration may be stale. */
inline requestVote() {
  me.role == Candidate && isConnected && mayVote(peer) && isUpToDate &&
    (peer.currentTerm < me.currentTerm ||
      (peer.currentTerm == me.currentTerm && peer.votedFor == None));
  becomeFollower(peer, me.currentTerm);
  peer.votedFor = self;
  printf("%d votes for %d\n", other, self)
}

/*
 * The response reaches any candidate with the node ID, although the voter has compared only one
 * log with its own. It therefore echoes the candidate's storage ID, and the others ignore it.
 */
inline receiveVote() {
  me.role == Candidate && isConnected && peer.currentTerm == me.currentTerm &&
    peer.votedFor != None && nodeId(peer.votedFor) == nodeId(self) &&
    (peer.votedFor == self || WEAKENED == CountMisdeliveredVotes);
  loadConfiguration(me.applied);
  if
  :: counts(other) || WEAKENED == CountVotesByNodeId -> me.votes = me.votes | only(other)
  :: else
  fi;
  tally(me.votes, WEAKENED == CountVotesByNodeId);
  /* The first election needs every voter, or two coordinators could each find a majority. */
  if
  :: isBootstrap && me.length == 0 && WEAKENED != BootstrapWithMajority ->
    hasQuorum = responseCount == voterCount
  :: else
  fi;
  if
  :: hasQuorum -> becomeLeader()
  :: else
  fi
}

inline becomeLeader() {
  printf("%d leads term %d\n", self, me.currentTerm);
  oneLeaderPerTerm = !has(termsWithLeader, me.currentTerm);
  assert(oneLeaderPerTerm);
  termsWithLeader = termsWithLeader | only(me.currentTerm);
  scanLog();
  noWriteIsLost = me.currentTerm < lastCommitTerm || committedPrefix == committedLength;
  assert(noWriteIsLost);
  me.role = Leader;
  if
  :: me.length == ENTRIES
  :: isBootstrap && me.length == 0 -> append(FirstEntry, 0, me.votes)
  :: else -> append(Write, 0, 0)
  fi;
  me.votes = 0
}

/* ---- Moving a vote ---- */

/* Recording a node ID's only directory changes no quorum, so the model omits that change. */
#define hasDuplicate(directory) (nodeId(directory) + IDS < DIRECTORIES)

/*
 * Proposes the next change towards a vote for the peer. The leader may do so at any time, so safety
 * does not depend on timeouts, on addresses or on the peer having caught up.
 *
 * A move first clears the storage ID. With a single change, a node that has applied it and one that
 * has not could each form a quorum with a different directory. An unrecorded member needs only one
 * change if the peer counts already, since that only removes quorums.
 *
 * A learner is promoted only after its storage ID is recorded, or two directories could count for
 * it. It is in no quorum until then, so the model has one change for both.
 */
inline proposeChange() {
  mayAppend && hasDuplicate(other) && (isConnected || self == other);
  scanLog();
  loadConfiguration(me.applied);
  if
  :: lastChange <= me.applied && recordOf(other) != other ->
    if
    :: recordOf(other) == NotVoter -> j = (WEAKENED == PromoteUnrecorded -> Unrecorded : other)
    :: recordOf(other) == Cleared -> j = other
    :: recordOf(other) == Unrecorded ->
      j = (!peer.isRecovering || WEAKENED == RecordWhileRecovering -> other : Cleared)
    :: else -> j = (WEAKENED == MoveInOneChange -> other : Cleared)
    fi;
    printf("%d proposes the value %d for node ID %d\n", self, j, nodeId(other));
    append(Change, nodeId(other), j)
  :: else
  fi
}

inline applyChange() {
  self == other && me.role == Leader;
  scanLog();
  if
  :: me.applied < lastChange && lastChange <= committedPrefix ->
    me.applied = lastChange;
    printf("%d applies entry %d\n", self, lastChange - 1);
    advanceCommit()
  :: else
  fi
}

/*
 * A directory recovers once the leader has applied its storage ID. The code also waits until it
 * stores a barrier entry. The model is more permissive, and accepts any entry of the leader's term.
 */
inline finishRecovery() {
  me.role == Leader && isConnected && peer.isRecovering && lastTerm(peer) == me.currentTerm;
  loadConfiguration(me.applied);
  if
  :: recordOf(other) == other -> peer.isRecovering = false; printf("%d has recovered\n", other)
  :: else
  fi
}

/* ---- The system ---- */

/* One process runs for each pair of directories. The first statement of a step is its condition. */
proctype steps(byte self; byte other) {
  do
  :: d_step { self == other && mayAppend; append(Write, 0, 0) }
  :: d_step { replicate() }
  :: d_step { campaign(true) }
  :: d_step { campaign(false) }
  :: d_step { requestVote() }
  :: d_step { receiveVote() }
  :: d_step { proposeChange() }
  :: d_step { applyChange() }
  :: d_step { finishRecovery() }
  od
}

init {
  byte n;
  atomic {
#if START == TwoCoordinators
    /* Each of the other nodes has reported to both coordinators, and joins either cluster. */
    nodes[IDS].cluster = 1;
    for (n : 1 .. IDS - 1) {
      if
      :: nodes[n].cluster = 0
      :: nodes[n].cluster = 1
      fi
    }
#elif START != Recorded && START != FormerMember
    /* Recorded storage IDs must suffice without recovery, because an old directory can return. */
    for (n : IDS .. DIRECTORIES - 1) { nodes[n].isRecovering = true }
#endif
    for (n : 0 .. DIRECTORIES * DIRECTORIES - 1) { run steps(n / DIRECTORIES, n % DIRECTORIES) }
  }
}
