/** Threshold signatures on statements. */
import { accepted, rejected } from "../../../dsl/index.ts";
import type { Verdict } from "../../../dsl/index.ts";
import type { Awaitable } from "../../../dsl/action.ts";
import {
  aboutKey,
  attemptsOf,
  signByOne,
  signingPackage,
  signingProtocol,
  statementBytes,
} from "../../../protocols/index.ts";
import type {
  Asking,
  KeyShare,
  NonceVault,
  SigningDevice,
  StatementAsked,
} from "../../../protocols/index.ts";
import type { SessionRun } from "../../../runtime/index.ts";
import { declineIfImpersonated, respondTo } from "../context.ts";
import type { AccountContext } from "../context.ts";
import type { NewStatement, SignedStatement } from "../options.ts";

export class Signing {
  readonly #context: AccountContext;
  readonly #nonces: NonceVault;

  constructor(context: AccountContext, nonces: NonceVault) {
    this.#context = context;
    this.#nonces = nonces;
  }

  respond(): void {
    const { agent, keys } = this.#context;
    respondTo(this.#context, signingProtocol, async (invitation) => {
      if (
        declineIfImpersonated(
          this.#context,
          invitation,
          invitation.session.participants.coordinator,
        )
      )
        return;
      const key = await keys.shareOf(invitation.session.params);
      if (key === undefined) agent.decline(invitation, "this device has no share of the key");
      else this.forgetNonces(agent.join(invitation, this.signing(key)));
    });
  }

  async sign(statement: NewStatement, present?: readonly string[]): Promise<SignedStatement> {
    const key = await this.#context.keys.need("sig");
    const { publicPackage } = key;
    const { purpose, message, until } = statement;
    const asked = { account: publicPackage.account, purpose, message, until };
    const publicKey = signingPackage(publicPackage).groupKey;
    const { device } = this.#context.agent;
    if (publicPackage.threshold === 1) {
      const signature = signByOne(statementBytes(asked), key, device.random);
      return { statement: asked, signature, publicKey };
    }
    const signer = publicPackage.members.filter((id) => present?.includes(id) ?? true);
    const attempts = attemptsOf(publicPackage, signer);
    const run = this.#context.agent.start(signingProtocol, {
      participants: { coordinator: device.id, signer },
      params: { ...aboutKey(publicPackage), attempts, purpose, message, until },
      ...this.signing(key, () => accepted),
    });
    this.forgetNonces(run);
    const { signature } = await run.result;
    return { statement: asked, signature, publicKey };
  }

  signing(
    key: KeyShare,
    approve: SigningDevice["approve"] = (...asked) => this.#approveOf(...asked),
  ) {
    return { inputs: { key, nonces: this.#nonces, approve } };
  }

  forgetNonces({ session, result }: SessionRun<unknown>): void {
    const forget = (): void => this.#nonces.forget(session.id);
    result.then(forget, forget);
  }

  #approveOf(asked: StatementAsked, asking: Asking): Awaitable<Verdict> {
    const silent = rejected("NoStatements", "this device signs no statements for others");
    return this.#context.policy.sign?.(asked, asking) ?? silent;
  }
}
