/** Threshold signatures. */
export { signing } from "./choreography.ts";
export type { BytesAsked, StatementAsked, SigningDevice, SigningParams } from "./context.ts";
export * from "./events.ts";
export { NonceVault, memoryMarks } from "./nonce-vault.ts";
export { signThreshold, signingScripts, signingSession } from "./sign-threshold.ts";
export { statementBytes, verifyStatement } from "./statement.ts";
export { statementSigning as signingProtocol } from "./statement-signing.ts";
export type { Statement } from "./statement.ts";
