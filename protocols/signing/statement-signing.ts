/**
 * The signing protocol with a schema that admits only params that carry an application's statement,
 * and not a ledger event.
 */
import type { Protocol } from "../../dsl/application/protocol.ts";
import type { Participants } from "../../dsl/model/role.ts";
import { bytes, integer, record, text } from "../../runtime/schema.ts";
import type { Schema } from "../../runtime/schema.ts";
import type { SigningDevice, SigningParams } from "./context.ts";
import type { FinalizeSignature } from "./events.ts";
import { signing } from "./generated/signing.protocol.ts";

/** The signing protocol, under any name. */
export type SigningProtocol = Protocol<
  SigningParams,
  Participants<"coordinator", "signer">,
  SigningDevice,
  FinalizeSignature
>;

type StatementParams = Exclude<SigningParams, { readonly event: unknown }>;

const params: Schema<StatementParams> = record<StatementParams>({
  packageHash: bytes(32),
  threshold: integer({ min: 2, max: 64 }),
  attempts: integer({ min: 1, max: 64 }),
  purpose: text({ max: 1 << 8 }),
  message: bytes({ max: 1 << 16 }),
  until: integer({ min: 0 }),
});

/** @tier advanced */
export const statementSigning = Object.freeze({ ...signing, params });
