/**
 * The public API of accounts: `Home`, the lower-level `AccountDevice`, contacts and the key store.
 */
export { AccountDevice } from "./home/account-device.ts";
export type {
  AccountDeviceOptions,
  KeyChange,
  KeyChangeOptions,
  NewKey,
  RemovalOptions,
  KeySharing,
  OwnLockOptions,
  NewRecovery,
  SlowSharing,
  NewStatement,
  OwnLock,
  Policy,
  RecoveryPolicy,
  Sharing,
  SignedBytes,
  SignedStatement,
} from "./account/options.ts";
export type { ApprovalOptions, CallOptions } from "./account/calls.ts";
export type { CountOptions } from "./account/operations/count.ts";
export type { DeriveOptions } from "./account/operations/derive.ts";
export type { EncryptionOptions } from "./account/operations/encrypt.ts";
export type { LinkOfferOptions, LinkOffers, OfferedLink } from "./account/operations/link.ts";
export type { SignOptions } from "./account/operations/sign.ts";
export type { TicketOptions } from "./account/operations/tickets.ts";
export { BurnFolder } from "./disk/burn-folder.ts";
export { Home } from "./home/home.ts";
export { createAccount, hasAccount, joinAccount, needsPassphrase } from "./folder/create.ts";
export type { JoiningFolder } from "./folder/create.ts";
export type { HomeFolder } from "./folder/folder.ts";
export type { HandleOptions } from "./sessions/audience.ts";
export type { Handler, HandlerAnswer } from "./sessions/handlers.ts";
export type { DeviceRecovery, InviteOptions } from "./members/invitations.ts";
export type { CheckKitOptions } from "./kits/calls/check.ts";
export type { KitOptions, RecoveryKit } from "./kits/calls/make.ts";
export type { RevokeKitOptions } from "./kits/calls/revoke.ts";
export { recoverAccount } from "./kits/recovery/recover-account.ts";
export type { KitWords } from "./kits/recovery/recover-account.ts";
export type { KitStatus } from "./account/kit-services.ts";
export type { LostOptions } from "./members/lost.ts";
export type { OpenHomeOptions } from "./folder/options.ts";
export type { Players } from "./sessions/players.ts";
export type { SecretStore } from "./home/secrets.ts";
export type { HomeChange, HomeStatus } from "./home/status.ts";
export type { DeviceInvitation } from "./network/invitation.ts";
export { DeviceNetwork } from "./network/network.ts";
export type { Way } from "./network/network.ts";
export {
  deriveFormat0Key,
  evaluateFormat0Share,
  format0Account,
} from "./disk/format0-derivation.ts";
export type { Format0Evaluation } from "./disk/format0-derivation.ts";
export { keptDevice } from "./disk/kept-device.ts";
export { KeyStore } from "./disk/key-store.ts";
export type { KeyStoreOptions } from "./disk/key-store.ts";
export type { PendingWork } from "./account/follow-up.ts";
export type { AccountStatus, KeyStatus, RecoveryStatus } from "./account/status.ts";
export { contact, readCard } from "./contacts/card.ts";
export type { Contact } from "./contacts/card.ts";
export { checkPartyReceipt } from "./contacts/receipt.ts";
