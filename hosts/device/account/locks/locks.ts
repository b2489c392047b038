/** Implements `Home.lock`: takes named locks, and votes on other devices' requests for them. */
import { ProtocolError } from "../../../../dsl/index.ts";
import { quotedInput } from "../../../../dsl/errors/quoted-input.ts";
import { byMajority, byQuorum } from "../../../../protocols/ballot/shown-vote.ts";
import { takeLockProtocol } from "../../../../protocols/index.ts";
import type { LockParams } from "../../../../protocols/index.ts";
import { MAX_LEASE } from "../../../../protocols/locking/context.ts";
import { epochsOf } from "../../../../runtime/time/durations.ts";
import { Call, devicesIn, voterIds } from "../calls.ts";
import { respondTo } from "../context.ts";
import type { AccountContext } from "../context.ts";
import { AbandonedLocks } from "./abandoned.ts";
import { OwnLocks } from "./held.ts";
import { lockRefusal } from "./refusal.ts";
import type { OwnLock, OwnLockOptions } from "../options.ts";
import { votersToAsk } from "../voting.ts";
import { ifDeviceIsLost } from "../advice.ts";

/** The default duration of a lock's lease, in epochs. */
const LEASE = 600;
/**
 * The shortest lease, in epochs. Voters wait three epochs for competing requests, and grant no
 * lease that has ended by then.
 */
const MIN_LEASE = 4;

/**
 * Returns the default parameters of a lock session: the lease in epochs, the votes needed and the
 * number of attempts.
 */
export function lockTerms(
  { ledger }: AccountContext,
  lease: number,
): Pick<LockParams, "lease" | "quorum" | "tries"> {
  return { lease, quorum: ledger.state.constitution.quorum, tries: 3 };
}

export class Locks {
  readonly #context: AccountContext;
  readonly #held: OwnLocks;

  constructor(context: AccountContext) {
    this.#context = context;
    this.#held = new OwnLocks(context);
  }

  /** Votes on other devices' locks, and releases those that an earlier run of this device left behind. */
  respond(): void {
    const context = this.#context;
    const { agent, keeper, device, signal, onError } = context;
    respondTo(context, takeLockProtocol, async (invitation) => {
      const isOwn = invitation.session.participants.holder === device.id;
      // An invitation to this device's own request is left from before a restart, so no caller
      // awaits the lock.
      if (isOwn) agent.decline(invitation, "the call that started this session has ended");
      else agent.join(invitation, { inputs: { keeper } });
    });
    new AbandonedLocks(context).watch(signal, onError);
  }

  async lock(operation: string, options: OwnLockOptions): Promise<OwnLock> {
    const context = this.#context;
    const call = new Call(context, `the lock ${quotedInput(operation, { max: 100 })}`, options);
    const { lease: given = LEASE } = options;
    const lease = epochsOf("lease", given, context.time, { min: MIN_LEASE, max: MAX_LEASE });
    const devices = devicesIn(options);
    return call.retryIfStale(async () => {
      const { constitution } = context.ledger.state;
      const needed = (options.majority === true ? byMajority : byQuorum)(constitution);
      const voters = await votersToAsk(context, call, this.#votersIn(devices, needed), needed);
      const params = { operation, ...lockTerms(context, lease), quorum: needed };
      const isByMajority = needed < constitution.quorum;
      return this.#take(call, voters, isByMajority ? { ...params, majority: true } : params);
    });
  }

  /**
   * Returns the voters among `devices`, or all voters if it is undefined. Throws if there are fewer
   * than `needed`.
   */
  #votersIn(devices: readonly string[] | undefined, needed: number): readonly string[] {
    const all = voterIds(this.#context);
    const voters = all.filter((id) => devices?.includes(id) ?? true);
    if (voters.length >= needed) return voters;
    const missing = all.filter((id) => !voters.includes(id));
    throw new ProtocolError({
      code: "InvalidState",
      what: `the lock needs ${needed} voting devices, and has ${voters.length} without ${missing.join(", ")}`,
      todo: `Bring more devices online and list them in \`devices\`, this one too. ${ifDeviceIsLost(this.#context)}`,
      where: { device: this.#context.device.id },
      missing,
    });
  }

  async #take(call: Call, voter: readonly string[], params: LockParams): Promise<OwnLock> {
    const { agent, keeper, device } = this.#context;
    const { session, result } = agent.start(takeLockProtocol, {
      params,
      participants: { holder: device.id, voter },
      inputs: { keeper },
      signal: call.signal,
    });
    const { token, until } = await result.catch((error: unknown) => {
      const isRefusal = error instanceof ProtocolError && error.reason === "AbortStep";
      throw (isRefusal ? lockRefusal(this.#context, call, session.id, params) : undefined) ?? error;
    });
    return this.#held.add({ operation: params.operation, token, until });
  }
}
