/**
 * Starts and joins the FROST sessions (RFC 9591) behind `sign` and `signBytes`. Their content is
 * normally *sealed* on the ledger, that is, encrypted with the account's data key so that guardians
 * cannot read it.
 */
import { ProtocolError } from "../../../../dsl/index.ts";
import { present } from "../../../../dsl/support/defined-fields.ts";
import { aboutKey } from "../../../../protocols/index.ts";
import { attemptsOf } from "../../../../protocols/signing/sign-threshold.ts";
import type {
  KeyShare,
  NonceVault,
  SigningDevice,
  Statement,
} from "../../../../protocols/index.ts";
import { maskSignature } from "../../../../protocols/signing/sealed-statement.ts";
import type { UnsealedStatement } from "../../../../protocols/signing/sealed-statement.ts";
import { forgetNonces } from "../../../../protocols/signing/sign-threshold.ts";
import type { SigningProtocol } from "../../../../protocols/signing/statement-signing.ts";
import { EVENT_LIMITS } from "../../../../runtime/event/envelope.ts";
import { requireParams } from "../../../../runtime/session/open/arguments.ts";
import { encode, readCbor } from "../../../../runtime/value/cbor.ts";
import { bytes, fits, integer, record, text } from "../../../../runtime/schema.ts";
import type { Call } from "../calls.ts";
import { declineIfImpersonated, respondTo } from "../context.ts";
import type { AccountContext } from "../context.ts";
import { remainingHolders, withoutOutdated } from "../helpers.ts";
import type { Encryption } from "./encrypt.ts";
import { unstored } from "../../../../protocols/shared-key.ts";

/**
 * Session parameters that mark `message` as an encrypted statement. A device that reads them as a
 * plain statement sees an expired one.
 */
const SEALED_MARKER = { purpose: "aura/sealed/v2", until: 0 };

/**
 * The schema of a decrypted statement. `mask` is a random value that hides the signature on the
 * ledger.
 */
const unsealedStatement = record<UnsealedStatement>({
  purpose: text({ max: 1 << 8 }),
  message: bytes(),
  until: integer({ min: 0 }),
  mask: bytes(32),
});

/** The inputs with which a signer approves. They also decide whether a statement or plain bytes are signed. */
export type Approvals = Pick<SigningDevice, "approve" | "approveBytes">;

interface SigningRequest {
  readonly key: KeyShare;
  readonly content: Omit<Statement, "account">;
  /** The holders to ask. */
  readonly signers: readonly string[];
  /** How this device approves as one of the signers. */
  readonly approvals: Approvals;
  readonly pace: number | undefined;
}

export class SigningSessions {
  readonly #context: AccountContext;
  readonly #protocol: SigningProtocol;
  readonly #nonces: NonceVault;
  readonly #encryption: Encryption;

  constructor(
    context: AccountContext,
    protocol: SigningProtocol,
    nonces: NonceVault,
    encryption: Encryption,
  ) {
    this.#context = context;
    this.#protocol = protocol;
    this.#nonces = nonces;
    this.#encryption = encryption;
  }

  /**
   * Joins the signing sessions that this device is invited to, if it has a share and can read the
   * content.
   * @param refusalOf returns a reason to decline without asking the user
   */
  respond(
    approvals: Approvals,
    refusalOf?: (key: KeyShare, message: Uint8Array) => string | undefined,
  ): void {
    const context = this.#context;
    const { agent, keys, signal } = context;
    respondTo(context, this.#protocol, async (invitation) => {
      const { params, participants } = invitation.session;
      if (declineIfImpersonated(context, invitation, participants.coordinator)) return;
      const key = await keys.shareOf(params);
      const isSealed =
        "purpose" in params &&
        params.purpose === SEALED_MARKER.purpose &&
        params.until === SEALED_MARKER.until;
      // Only `coordinate` seals the content, and its caller does not outlive a restart.
      if (isSealed && participants.coordinator === agent.device.id)
        return agent.decline(invitation, "the call that started this session has ended");
      const unsealed = isSealed ? await this.#unseal(params.message) : undefined;
      if (signal.aborted) return;
      // A device that was offline does not ask its user about a statement that is already signed.
      const signed = {
        session: invitation.session.id,
        step: "Finalize",
        authors: [participants.coordinator],
      };
      if (participants.coordinator !== agent.device.id && agent.ledger.events(signed).length > 0)
        return agent.decline(invitation, "the statement was signed without this device");
      if (key === undefined)
        return agent.decline(invitation, "this device has no share of the key");
      if (isSealed && unsealed === undefined)
        return agent.decline(invitation, "this device cannot decrypt the statement");
      const content = unsealed ?? params;
      const refusal = "message" in content ? refusalOf?.(key, content.message) : undefined;
      if (refusal !== undefined) return agent.decline(invitation, refusal);
      const inputs = {
        key: unstored(key),
        nonces: this.#nonces,
        ...approvals,
        ...present({ unsealed }),
      };
      forgetNonces(this.#nonces, agent.join(invitation, { inputs }));
    });
  }

  /**
   * Returns the key's remaining holders that `devices` lists, which must be at least the threshold,
   * without the outdated ones.
   */
  async holdersToAsk(
    call: Call,
    key: KeyShare,
    devices: readonly string[] | undefined,
    pace: number | undefined,
  ): Promise<readonly string[]> {
    const { threshold } = key.publicPackage;
    const holders = remainingHolders(this.#context, call, key);
    const asked = holders.filter((id) => devices?.includes(id) ?? true);
    if (asked.length >= threshold)
      return withoutOutdated(this.#context, call, asked, threshold, pace);
    throw call.error(
      asked.length === 0 ? "InvalidInput" : "Infeasible",
      `needs ${threshold} share holders, and devices lists ${asked.length}`,
      `List enough of ${holders.join(", ")}`,
    );
  }

  /** Runs a signing session as its coordinator, and returns the signature. */
  async coordinate(
    call: Call,
    { key, content, signers: signer, approvals, pace }: SigningRequest,
  ): Promise<Uint8Array> {
    const { agent, device } = this.#context;
    const { publicPackage } = key;
    const params = {
      ...aboutKey(publicPackage),
      attempts: attemptsOf(publicPackage, signer),
      ...content,
    };
    requireParams(this.#protocol, params);
    const unsealed = { ...content, mask: device.random(32) };
    const sealed = {
      ...SEALED_MARKER,
      message: await this.#encryption.encrypt(encode(unsealed), { signal: call.signal }),
    };
    const inputs = {
      key: unstored(key),
      nonces: this.#nonces,
      ...approvals,
      unsealed,
    };
    const run = agent.start(this.#protocol, {
      participants: { coordinator: device.id, signer },
      params: { ...params, ...sealed },
      inputs,
      signal: call.signal,
      ...present({ pace }),
    });
    forgetNonces(this.#nonces, run);
    // The ledger has the signature XORed with a pad. Masking it again removes the pad.
    return maskSignature({ session: run.session.id, device: inputs }, (await run.result).signature);
  }

  async #unseal(ciphertext: Uint8Array): Promise<UnsealedStatement | undefined> {
    try {
      const reading = readCbor(await this.#encryption.decrypt(ciphertext), EVENT_LIMITS);
      return reading.ok && fits(unsealedStatement, reading.value) ? reading.value : undefined;
    } catch (error) {
      if (error instanceof ProtocolError && error.code !== "Storage") return undefined;
      throw error;
    }
  }
}
