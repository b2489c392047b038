/** Threshold signatures. */
export { signingPackage } from "./signing-package.ts";
export { signing } from "./choreography.ts";
export type {
  BytesAsked,
  EventAsked,
  StatementAsked,
  SigningDevice,
  SigningParams,
} from "./context.ts";
export { countersigning } from "./countersign.ts";
export type { CountersigningOptions } from "./countersign.ts";
export * from "./events.ts";
export { NonceVault, memoryMarks } from "./nonce-vault.ts";
export type { BurnMarks, NonceVaultOptions } from "./nonce-vault.ts";
export {
  attemptsOf,
  signByOne,
  signThreshold,
  signingScripts,
  signingSession,
} from "./sign-threshold.ts";
export type { SigningSpec } from "./sign-threshold.ts";
export { statementBytes, verifyStatement } from "./statement.ts";
export { statementSigning as signingProtocol } from "./statement-signing.ts";
export type { Statement, VerifyEd25519 } from "./statement.ts";
