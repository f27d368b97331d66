export {
  type ConfigurationChange,
  findChangeError,
  leaveJointChange,
  type MemberChange,
  type MemberChangeType,
  maxChangeContextBytes,
  maxConfigurationChanges,
  type Transition,
} from "./change.js";
export { decodeConfigurationChange, encodeConfigurationChange } from "./change-codec.js";
export type { ConfigChangeError, ConfigChangeErrorCode } from "./change-error.js";
export {
  applyConfigurationChange,
  emptyMembership,
  enterJoint,
  leaveJoint,
  restoreMembership,
  simpleChange,
} from "./changer.js";
export {
  aConfiguration,
  type Configuration,
  countsFor,
  describeConfiguration,
  emptyConfiguration,
  isJoint,
  listMembers,
  maxConfigurationMembers,
  memberLists,
} from "./configuration.js";
export {
  decodeConfiguration,
  encodeBootstrap,
  encodeConfiguration,
  readInitialVersion,
} from "./configuration-codec.js";
export type { MemberProgress, Membership, MembershipOutcome } from "./membership.js";
export { findConfigurationError } from "./validate.js";
