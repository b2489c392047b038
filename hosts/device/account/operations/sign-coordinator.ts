/** Coordinates a signature that takes several devices. */
import { accepted } from "../../../../dsl/index.ts";
import { present } from "../../../../dsl/present.ts";
import { aboutKey, attemptsOf, signingProtocol } from "../../../../protocols/common.ts";
import type { KeyShare, NonceVault, Statement } from "../../../../protocols/index.ts";
import { maskSignature } from "../../../../protocols/signing/sealed-statement.ts";
import { encode } from "../../../../runtime/value/cbor.ts";
import { requireParams } from "../../../../runtime/session/open/arguments.ts";
import type { Call } from "../calls.ts";
import { onlineMembers } from "../context.ts";
import type { AccountContext } from "../context.ts";
import { recipientKeys } from "../secrets/recipients.ts";
import { remainingHolders } from "../helpers.ts";
import type { Encryption } from "./encrypt.ts";
import { SEALED, forgetNonces } from "./sign-session.ts";

export class SigningCoordinator {
  readonly #context: AccountContext;
  readonly #nonces: NonceVault;
  readonly #encryption: Encryption;

  constructor(context: AccountContext, nonces: NonceVault, encryption: Encryption) {
    this.#context = context;
    this.#nonces = nonces;
    this.#encryption = encryption;
  }

  async sign(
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
    const sealedTo = await this.#sealableSigners(call, asked, publicPackage.threshold);
    const signer = sealedTo ?? asked;
    const params = {
      ...aboutKey(publicPackage),
      attempts: attemptsOf(publicPackage, signer),
      ...statement,
    };
    requireParams(signingProtocol, params);
    const unsealed = sealedTo && { ...statement, mask: device.random(32) };
    const sealed = unsealed && {
      ...SEALED,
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
    return maskSignature({ session: run.session.id, device: inputs }, (await run.result).signature);
  }

  /** The signers for a sealed session, or nothing if the signature needs a device that has not been upgraded. */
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
    const areEnough = (): boolean =>
      upgraded.filter((id) => onlineMembers(context).includes(id)).length >= threshold;
    return (await call.waitFor(areEnough, 3)) ? upgraded : undefined;
  }
}
