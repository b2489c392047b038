/** Taking operation locks. */
import { ProtocolError } from "../../../../dsl/index.ts";
import { byMajority, byQuorum } from "../../../../protocols/ballot/shown-vote.ts";
import { takeLockProtocol } from "../../../../protocols/common.ts";
import type { LockParams } from "../../../../protocols/index.ts";
import { MOST_LEASE } from "../../../../protocols/locking/context.ts";
import { epochsOf } from "../../../../runtime/time/durations.ts";
import { Call, devicesIn, voterIds } from "../calls.ts";
import type { AccountContext } from "../context.ts";
import { findOnline } from "../helpers.ts";
import { OwnLocks } from "./held.ts";
import { lockRefusal } from "./refusal.ts";
import type { OwnLock, OwnLockOptions } from "../options.ts";
import { upgradedVoters } from "../voting.ts";

/** The default lease, in epochs. */
const LEASE = 600;
/** Voters wait three epochs for competing requests, and grant no lease that has ended by then. */
const MIN_LEASE = 4;

export function lockTerms(
  { ledger }: AccountContext,
  lease: number,
): Pick<LockParams, "lease" | "quorum" | "tries"> {
  return { lease, quorum: ledger.state.constitution.quorum, tries: 3 };
}

/** By the device's keeper. One serves all of its calls, because it subscribes to the ledger. */
const instances = new WeakMap<object, Locks>();

export function takeLock(
  context: AccountContext,
  operation: string,
  options: OwnLockOptions,
): Promise<OwnLock> {
  const locks = instances.get(context.keeper) ?? new Locks(context);
  instances.set(context.keeper, locks);
  return locks.lock(operation, options);
}

class Locks {
  readonly #context: AccountContext;
  readonly #held: OwnLocks;

  constructor(context: AccountContext) {
    this.#context = context;
    this.#held = new OwnLocks(context);
  }

  async lock(operation: string, options: OwnLockOptions): Promise<OwnLock> {
    const context = this.#context;
    const call = new Call(context, `the lock "${operation}"`, options);
    const { lease: given = LEASE } = options;
    const lease = epochsOf("lease", given, context.time, { min: MIN_LEASE, max: MOST_LEASE });
    const devices = devicesIn(options);
    return call.retryIfStale(async () => {
      call.requireVoter();
      const { constitution } = context.ledger.state;
      const needed = (options.majority === true ? byMajority : byQuorum)(constitution);
      const voters = this.#votersIn(devices, needed);
      const params = { operation, ...lockTerms(context, lease), quorum: needed };
      if (needed < constitution.quorum) {
        const upgraded = await upgradedVoters(context, call, {
          feature: "a majority lock",
          voters,
          needed,
        });
        return this.#take(call, upgraded, { ...params, majority: true });
      }
      await findOnline(context, call, voters, needed, "Aborted");
      return this.#take(call, voters, params);
    });
  }

  /** The voters in `devices`, by default all. Throws if they are too few. */
  #votersIn(devices: readonly string[] | undefined, needed: number): readonly string[] {
    const all = voterIds(this.#context);
    const voters = all.filter((id) => devices?.includes(id) ?? true);
    if (voters.length >= needed) return voters;
    const missing = all.filter((id) => !voters.includes(id));
    throw new ProtocolError({
      code: "InvalidState",
      what: `it takes ${needed} devices with a vote, and has ${voters.length} without ${missing.join(", ")}`,
      todo: "Bring more devices online and list them in `devices`, this one too. If a device is lost for good, remove it with Home.lost or a recovery",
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
