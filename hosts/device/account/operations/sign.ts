/** Implements `Home.sign`: threshold signatures (FROST, RFC 9591) on statements. */
import { accepted } from "../../../../dsl/index.ts";
import { signingProtocol, statementBytes } from "../../../../protocols/index.ts";
import { signByOne } from "../../../../protocols/signing/sign-threshold.ts";
import { signingPackage } from "../../../../protocols/signing/signing-package.ts";
import type { KeyShare, NonceVault, Statement } from "../../../../protocols/index.ts";
import { Call, devicesIn, isDeviceList, expiryOf } from "../calls.ts";
import type { ApprovalOptions } from "../calls.ts";
import type { AccountContext } from "../context.ts";
import type { DeviceChoice, NewStatement, SignedStatement } from "../options.ts";
import { askPolicy } from "../policy.ts";
import { ownShare, termsFor } from "../share-holders.ts";
import { SigningSessions } from "./signing-sessions.ts";
import type { Encryption } from "./encrypt.ts";

/** Options of `Home.sign` and `Home.signBytes`. @tier everyday */
export interface SignOptions extends ApprovalOptions, DeviceChoice {
  /**
   * The devices to ask. By default, all share holders are asked, and the signature is made by those
   * that approve first.
   */
  readonly devices?: readonly string[];
}

export class Signing {
  readonly #context: AccountContext;
  readonly #sessions: SigningSessions;

  constructor(context: AccountContext, nonces: NonceVault, encryption: Encryption) {
    this.#context = context;
    this.#sessions = new SigningSessions(context, signingProtocol, nonces, encryption);
  }

  /** Helps the other devices to sign the statements that `policy.sign` approves. */
  respond(): void {
    const { policy } = this.#context;
    this.#sessions.respond({ approve: (...asked) => askPolicy(policy, "sign", ...asked) });
  }

  async sign(
    { purpose, message, until: expiry }: NewStatement,
    given: readonly string[] | SignOptions = {},
  ): Promise<SignedStatement> {
    const options: SignOptions = isDeviceList(given) ? { devices: given } : given;
    const devices = devicesIn(options);
    const { context, allowed } = await termsFor(this.#context, "sig", options);
    const call = new Call(context, "signing", options, allowed);
    const until = expiryOf(expiry);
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

  async #coordinate(
    call: Call,
    key: KeyShare,
    content: Omit<Statement, "account">,
    devices: readonly string[] | undefined,
    pace: number | undefined,
  ): Promise<Uint8Array> {
    return this.#sessions.coordinate(call, {
      key,
      content,
      signers: await this.#sessions.holdersToAsk(call, key, devices, pace),
      approvals: { approve: () => accepted },
      pace,
    });
  }
}
