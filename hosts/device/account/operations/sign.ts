/**
 * Implements `Home.sign`: threshold signatures (FROST, RFC 9591) on statements. A statement is
 * normally *sealed* on the ledger, that is, encrypted with the account's data key so that guardians
 * cannot read it. It is sent in the clear if the signature needs a device that cannot decrypt it.
 */
import { ProtocolError, accepted } from "../../../../dsl/index.ts";
import { present } from "../../../../dsl/support/defined-fields.ts";
import {
  aboutKey,
  attemptsOf,
  signByOne,
  signingPackage,
  signingProtocol,
  statementBytes,
} from "../../../../protocols/index.ts";
import type {
  KeyShare,
  NonceVault,
  SigningDevice,
  Statement,
} from "../../../../protocols/index.ts";
import { maskSignature } from "../../../../protocols/signing/sealed-statement.ts";
import type { UnsealedStatement } from "../../../../protocols/signing/sealed-statement.ts";
import { forgetNonces } from "../../../../protocols/signing/sign-threshold.ts";
import { EVENT_LIMITS } from "../../../../runtime/event/envelope.ts";
import { requireParams } from "../../../../runtime/session/open/arguments.ts";
import { encode, readCbor } from "../../../../runtime/value/cbor.ts";
import { bytes, fits, integer, record, text } from "../../../../runtime/schema.ts";
import { deadlineOf } from "../../../../runtime/time/durations.ts";
import { Call, devicesIn, isDeviceList, unixClock } from "../calls.ts";
import type { ApprovalOptions } from "../calls.ts";
import { declineIfImpersonated, onlineMembers, respondTo } from "../context.ts";
import type { AccountContext } from "../context.ts";
import { remainingHolders } from "../helpers.ts";
import type { DeviceChoice, NewStatement, SignedStatement } from "../options.ts";
import { askPolicy } from "../policy.ts";
import { recipientKeys } from "../secrets/recipients.ts";
import { ownShare, termsFor } from "../share-holders.ts";
import type { Encryption } from "./encrypt.ts";

/** Options of `Home.sign`. @tier everyday */
export interface SignOptions extends ApprovalOptions, DeviceChoice {
  /**
   * The devices to ask. By default, all share holders are asked, and the signature is made by those
   * that approve first.
   */
  readonly devices?: readonly string[];
}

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

export class Signing {
  readonly #context: AccountContext;
  readonly #nonces: NonceVault;
  readonly #encryption: Encryption;

  constructor(context: AccountContext, nonces: NonceVault, encryption: Encryption) {
    this.#context = context;
    this.#nonces = nonces;
    this.#encryption = encryption;
  }

  /**
   * Joins the signing sessions that this device is invited to, if it has a share and can read the
   * statement.
   */
  respond(): void {
    const context = this.#context;
    const { agent, keys, policy, signal } = context;
    const approve: SigningDevice["approve"] = (...asked) => askPolicy(policy, "sign", ...asked);
    respondTo(context, signingProtocol, async (invitation) => {
      const { params, participants } = invitation.session;
      if (declineIfImpersonated(context, invitation, participants.coordinator)) return;
      const key = await keys.shareOf(params);
      const isSealed =
        "purpose" in params &&
        params.purpose === SEALED_MARKER.purpose &&
        params.until === SEALED_MARKER.until;
      // Only `sign` seals a statement, and its caller does not outlive a restart.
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
      const inputs = { key, nonces: this.#nonces, approve, ...present({ unsealed }) };
      forgetNonces(this.#nonces, agent.join(invitation, { inputs }));
    });
  }

  async sign(
    { purpose, message, until: expiry }: NewStatement,
    given: readonly string[] | SignOptions = {},
  ): Promise<SignedStatement> {
    const options: SignOptions = isDeviceList(given) ? { devices: given } : given;
    const devices = devicesIn(options);
    const { context, allowed } = await termsFor(this.#context, "sig", options);
    const call = new Call(context, "signing", options, allowed);
    const until = deadlineOf("until", expiry, unixClock());
    if (typeof until !== "number")
      throw call.error(
        "InvalidInput",
        "takes until as a duration or a number",
        'Pass a duration from now such as "10m", or a Unix time in seconds',
      );
    return call.retryIfStale(async () => {
      const key = await ownShare(this.#context, call, "sig");
      const { account, threshold } = key.publicPackage;
      const statement = { account, purpose, message, until };
      const signature =
        threshold === 1
          ? signByOne(statementBytes(statement), key, this.#context.device.random)
          : await this.#coordinate(call, key, { purpose, message, until }, devices, options.pace);
      return { statement, signature, publicKey: signingPackage(key.publicPackage).groupKey };
    });
  }

  /**
   * Runs a signing session as its coordinator, and returns the signature. The statement is
   * encrypted if enough signers can decrypt it.
   */
  async #coordinate(
    call: Call,
    key: KeyShare,
    statement: Omit<Statement, "account">,
    devices: readonly string[] | undefined,
    pace: number | undefined,
  ): Promise<Uint8Array> {
    const { agent, device } = this.#context;
    const { publicPackage } = key;
    const holders = remainingHolders(this.#context, call, key);
    const asked = holders.filter((id) => devices?.includes(id) ?? true);
    if (asked.length < publicPackage.threshold)
      throw call.error(
        asked.length === 0 ? "InvalidInput" : "Infeasible",
        `needs ${publicPackage.threshold} share holders, and devices lists ${asked.length}`,
        `List enough of ${holders.join(", ")}`,
      );
    const decryptingSigners = await this.#sealableSigners(call, asked, publicPackage.threshold);
    const signer = decryptingSigners ?? asked;
    const params = {
      ...aboutKey(publicPackage),
      attempts: attemptsOf(publicPackage, signer),
      ...statement,
    };
    requireParams(signingProtocol, params);
    const unsealed = decryptingSigners && { ...statement, mask: device.random(32) };
    const sealed = unsealed && {
      ...SEALED_MARKER,
      message: await this.#encryption.encrypt(encode(unsealed)),
    };
    const inputs = { key, nonces: this.#nonces, approve: () => accepted, ...present({ unsealed }) };
    const run = agent.start(signingProtocol, {
      participants: { coordinator: device.id, signer },
      params: { ...params, ...sealed },
      inputs,
      signal: call.signal,
      ...present({ pace }),
    });
    forgetNonces(this.#nonces, run);
    // For an encrypted statement, the ledger has the signature XORed with a pad. Masking it again
    // removes the pad.
    return maskSignature({ session: run.session.id, device: inputs }, (await run.result).signature);
  }

  /**
   * Returns the signers to ask with an encrypted statement: those that have published an encryption
   * key. Returns `undefined`, so that the statement is sent in the clear, if the signature needs
   * another signer because too few of these exist or come online within 3 epochs.
   */
  async #sealableSigners(
    call: Call,
    asked: readonly string[],
    threshold: number,
  ): Promise<readonly string[] | undefined> {
    const context = this.#context;
    const recipients = recipientKeys(context);
    const upgraded = asked.filter((id) => id === context.device.id || recipients.has(id));
    if (upgraded.length === asked.length) return asked;
    if (upgraded.length < threshold) return undefined;
    const offline = (): string[] => upgraded.filter((id) => !onlineMembers(context).includes(id));
    const areEnough = (): boolean => upgraded.length - offline().length >= threshold;
    return (await call.waitFor(areEnough, 3, offline)) ? upgraded : undefined;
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
