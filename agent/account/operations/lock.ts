/** Operation locks. */
import { takeLockProtocol } from "../../../protocols/index.ts";
import { AbandonedLocks } from "../abandoned-locks.ts";
import { respondTo } from "../context.ts";
import type { AccountContext } from "../context.ts";
import type { OwnLock, OwnLockOptions } from "../options.ts";

export class Locks {
  readonly #context: AccountContext;

  constructor(context: AccountContext) {
    this.#context = context;
  }

  respond(): void {
    const { agent, keeper, device, signal, onError } = this.#context;
    respondTo(this.#context, takeLockProtocol, async (invitation) => {
      const isOwn = invitation.session.participants.holder === agent.device.id;
      if (isOwn) agent.decline(invitation, "this device does not go on with that");
      else agent.join(invitation, this.locking);
    });
    new AbandonedLocks(keeper, device.id).watch(signal, onError);
  }

  lock(operation: string, { lease, present }: OwnLockOptions = {}): Promise<OwnLock> {
    return this.acquire(operation, this.votersOn([], present), lease);
  }

  votersOn(remove: readonly string[], present?: readonly string[]): readonly string[] {
    const { voters, quorum } = this.#context.ledger.state.constitution;
    const on = voters
      .map(({ id }) => id)
      .filter((id) => present?.includes(id) ?? !remove.includes(id));
    if (on.length >= quorum) return on;
    const todo =
      "Switch more of them on, and name all that are on; what is lost for good leaves by hand";
    throw this.#context.keys.refused(
      `it takes ${quorum} devices with a vote, and ${on.length} are on`,
      todo,
    );
  }

  terms(lease = 600) {
    return { lease, quorum: this.#context.ledger.state.constitution.quorum, tries: 3 };
  }

  async acquire(operation: string, voter: readonly string[], lease?: number): Promise<OwnLock> {
    const { token, until } = await this.#context.agent.start(takeLockProtocol, {
      params: { operation, ...this.terms(lease) },
      participants: { holder: this.#context.agent.device.id, voter },
      ...this.locking,
    }).result;
    const release = (): void => {
      // A device that comes back gives up the locks that it had.
      if (!this.#context.signal.aborted) this.#context.keeper.release(operation, token);
    };
    return { token, until, release };
  }

  get locking() {
    return { inputs: { keeper: this.#context.keeper } };
  }
}
