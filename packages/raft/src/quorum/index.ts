export { jointCommittedIndex, jointVoteResult } from "./joint.js";
export {
  type GetMatchIndex,
  type GetVote,
  majorityCommittedIndex,
  majorityVoteResult,
  unboundedIndex,
  type VoteResult,
} from "./majority.js";
