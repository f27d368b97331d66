export {
  type ConfigurationChange,
  findChangeError,
  leaveJointChange,
  type MemberChange,
  type MemberChangeType,
  maxChangeContextBytes,
  maxConfigurationChanges,
  type Transition,
} from "./change.ts";
export { decodeConfigurationChange, encodeConfigurationChange } from "./change-codec.ts";
export type { ConfigChangeError, ConfigChangeErrorCode } from "./change-error.ts";
export {
  applyConfigurationChange,
  emptyMembership,
  enterJoint,
  leaveJoint,
  restoreMembership,
  simpleChange,
} from "./changer.ts";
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
} from "./configuration.ts";
export {
  decodeConfiguration,
  encodeBootstrap,
  encodeConfiguration,
  readInitialVersion,
} from "./configuration-codec.ts";
export type { MemberProgress, Membership, MembershipOutcome } from "./membership.ts";
export { findConfigurationError } from "./validate.ts";
