/**
 * Implements `Home.signBytes` and `Home.verifyingKey`: plain Ed25519 signatures (RFC 8032) by a
 * threshold key that the application has made for them.
 */
import { accepted, rejected } from "../../../../dsl/index.ts";
import type { Verdict } from "../../../../dsl/index.ts";
import { isBuiltInKey } from "../../../../dsl/model/keys.ts";
import { isBytes } from "../../../../dsl/support/built-ins.ts";
import { signByOne } from "../../../../protocols/signing/sign-threshold.ts";
import type { NonceVault } from "../../../../protocols/index.ts";
import { earlierKeys } from "../../../../protocols/kept-shares.ts";
import { bytesFault, bytesSigning } from "../../../../protocols/signing/bytes-signing.ts";
import { edwardsOf } from "../../../../runtime/crypto/edwards.ts";
import { equalBytes } from "../../../../runtime/crypto/hash.ts";
import { Call, devicesIn, isDeviceList } from "../calls.ts";
import { readOnly } from "../context.ts";
import type { AccountContext } from "../context.ts";
import type { SignedBytes } from "../options.ts";
import { askPolicy } from "../policy.ts";
import { MEMBER } from "../refusal.ts";
import { ownShare, termsFor } from "../share-holders.ts";
import { SigningSessions } from "./signing-sessions.ts";
import type { Encryption } from "./encrypt.ts";
import type { SignOptions } from "./sign.ts";

const NAME = "signing bytes";

function refuseStatement(): Verdict {
  return rejected("NoStatements", "this session signs no statement");
}

export class BytesSigning {
  readonly #context: AccountContext;
  readonly #sessions: SigningSessions;

  constructor(context: AccountContext, nonces: NonceVault, encryption: Encryption) {
    this.#context = context;
    this.#sessions = new SigningSessions(context, bytesSigning, nonces, encryption);
  }

  /**
   * Helps the other devices to sign the bytes that `policy.signBytes` approves. It repeats the
   * caller's checks, which a Byzantine coordinator would skip.
   */
  respond(): void {
    const { policy } = this.#context;
    this.#sessions.respond(
      {
        approve: refuseStatement,
        approveBytes: (...asked) => askPolicy(policy, "signBytes", ...asked),
      },
      ({ publicPackage: { keyset, groupKey } }, message) => {
        const builtIn = this.#builtInName(keyset, groupKey);
        if (builtIn !== undefined)
          return `this device signs no plain bytes with the ${builtIn} key`;
        const fault = bytesFault(message);
        return fault && `this device does not sign ${fault.what}`;
      },
    );
  }

  async sign(
    keyset: string,
    bytes: Uint8Array,
    given: readonly string[] | SignOptions = {},
  ): Promise<SignedBytes> {
    const checking = this.#localCall(NAME);
    this.#requireApplicationKey(checking, keyset);
    const message = signableCopy(checking, bytes);
    const options: SignOptions = isDeviceList(given) ? { devices: given } : given;
    const devices = devicesIn(options);
    const { context, allowed } = await termsFor(this.#context, keyset, options);
    const call = new Call(context, NAME, options, allowed);
    return call.retryIfStale(async () => {
      const key = await ownShare(this.#context, call, keyset);
      const { threshold, groupKey } = key.publicPackage;
      // The key may have arrived during the waits.
      this.#requireApplicationKey(call, keyset);
      const signature =
        threshold === 1
          ? signByOne(message, key, this.#context.device.random)
          : await this.#sessions.coordinate(call, {
              key,
              content: { purpose: "", message, until: 0 },
              signers: await this.#sessions.holdersToAsk(call, key, devices, options.pace),
              approvals: { approve: refuseStatement, approveBytes: () => accepted },
              pace: options.pace,
            });
      return { signature, publicKey: edwardsOf(groupKey) };
    });
  }

  async verifyingKey(keyset: string): Promise<Uint8Array> {
    const { keys } = this.#context;
    const call = this.#localCall("verifyingKey");
    this.#requireApplicationKey(call, keyset);
    // A holder has its share of a new key moments before it sees the votes for that key.
    if (keys.entryOf(keyset) === undefined) await keys.awaitLatestAdopted(keyset);
    return edwardsOf(keys.require(keyset).groupKey);
  }

  /** Returns a call that only reads this device's ledger, which every open device may do. */
  #localCall(name: string): Call {
    return new Call(readOnly(this.#context), name, {}, [...MEMBER, "left-behind", "removed"]);
  }

  #requireApplicationKey(call: Call, keyset: string): void {
    if (typeof keyset !== "string")
      throw call.error(
        "InvalidInput",
        "takes the name of a key first",
        'Pass the name that you gave to makeKey, such as "token"',
      );
    const builtIn = this.#builtInName(keyset, this.#context.keys.entryOf(keyset)?.groupKey);
    if (builtIn !== undefined)
      throw call.error(
        "InvalidInput",
        `refuses the ${builtIn} key, which is reserved for the built-in protocols`,
        'Generate a key for this purpose with makeKey, under another name such as "token"',
      );
  }

  /**
   * Returns the name of the built-in key that this one is or was. It compares public keys too, since
   * a change of the constitution can list one key under two names, or as a member's signing key.
   */
  #builtInName(keyset: string, groupKey: Uint8Array | undefined): string | undefined {
    if (isBuiltInKey(keyset)) return keyset;
    const { state } = this.#context.ledger;
    if (groupKey === undefined) return undefined;
    const { members, former, keys } = state.constitution;
    const publicKey = edwardsOf(groupKey);
    const member = [...members, ...former].find(({ signingKey }) =>
      equalBytes(signingKey, publicKey),
    );
    if (member !== undefined) return `${member.kind} ${member.id}'s`;
    return [...keys, ...earlierKeys(state)].find(
      (key) => isBuiltInKey(key.keyset) && equalBytes(key.groupKey, groupKey),
    )?.keyset;
  }
}

/** Returns a copy of the bytes, since the caller may reuse its buffer while the call waits. */
function signableCopy(call: Call, bytes: Uint8Array): Uint8Array {
  if (!isBytes(bytes))
    throw call.error("InvalidInput", "takes a Uint8Array", "Encode text with TextEncoder first");
  const fault = bytesFault(bytes);
  if (fault !== undefined) throw call.error("InvalidInput", `refuses ${fault.what}`, fault.todo);
  return new Uint8Array(bytes);
}
