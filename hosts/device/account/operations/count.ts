/** Implements `Home.count`: named counters that never issue the same value twice. */
import type { Duration } from "../../../../dsl/model/duration.ts";
import { ProtocolError } from "../../../../dsl/index.ts";
import { quotedInput } from "../../../../dsl/errors/quoted-input.ts";
import { present } from "../../../../dsl/support/defined-fields.ts";
import { countProtocol } from "../../../../protocols/index.ts";
import { ShowCount } from "../../../../protocols/counters/events.ts";
import type { CountParams, CountedValues } from "../../../../protocols/index.ts";
import { labelled, toHex } from "../../../../runtime/crypto/hash.ts";
import { epochsOf } from "../../../../runtime/time/durations.ts";
import { Call, voterIds } from "../calls.ts";
import type { CallOptions } from "../calls.ts";
import { respondTo } from "../context.ts";
import type { AccountContext } from "../context.ts";
import { noQuorumError } from "../helpers.ts";
import { silentVoters, votersToAsk } from "../voting.ts";

/** Options of `Home.count`. @tier everyday */
export interface CountOptions extends CallOptions {
  /** Reserves this many consecutive values, at most 2^20. */
  readonly size?: number;
  /**
   * How long the reserved values may be used: a duration such as `"1h"`, or a number of epochs. At most 2^20 epochs,
   * which is the default for a range.
   */
  readonly lifetime?: number | Duration;
}

/**
 * The prefix of the ids of counters that `Home.count` manages ("auracntr" in hex). Other
 * `countProtocol` sessions are left for the application to answer.
 */
const PREFIX = "61757261636e7472";
const MAX_LIFETIME = 2 ** 20;

export class Counters {
  readonly #context: AccountContext;
  /**
   * The latest call for each counter name. Calls run one at a time, because voters remember only
   * one request per device.
   */
  readonly #queues = new Map<string, Promise<unknown>>();

  constructor(context: AccountContext) {
    this.#context = context;
  }

  /** Starts voting on the counter values that other devices take. */
  respond(): void {
    const context = this.#context;
    const { agent, keeper, device } = context;
    respondTo(context, countProtocol, async (invitation) => {
      const { params, participants } = invitation.session;
      if (!params.relationship.startsWith(PREFIX)) return;
      // An invitation to this device's own request is left from before a restart, so no caller
      // awaits the value.
      if (participants.counter === device.id)
        agent.decline(invitation, "the call that started this session has ended");
      else agent.join(invitation, { inputs: { keeper } });
    });
  }

  async count(name: string, options: CountOptions = {}): Promise<CountedValues> {
    const call = new Call(this.#context, `the counter ${quotedInput(name, { max: 100 })}`, options);
    if (typeof name !== "string") throw call.error("InvalidInput", "has no name", "Pass a string");
    const { size, lifetime } = options;
    const epochs = epochsOf("lifetime", lifetime ?? MAX_LIFETIME, this.#context.time, {
      max: MAX_LIFETIME,
    });
    // Without `size` and `lifetime`, the call takes a single value instead of reserving a range.
    const range = (size ?? lifetime) === undefined ? undefined : { size: size ?? 1, epochs };
    const earlier = Promise.allSettled([this.#queues.get(name)]);
    const result = call
      .after(earlier)
      .then(() => call.retryIfStale(() => this.#take(call, name, range)));
    const queue = Promise.allSettled([earlier, result]).then(
      (): unknown => this.#queues.get(name) === queue && this.#queues.delete(name),
    );
    this.#queues.set(name, queue);
    return result;
  }

  /**
   * Runs one session in which a quorum votes on the counter's next value or range. The protocol
   * calls a counter's id its `relationship`.
   */
  async #take(call: Call, name: string, range: CountParams["range"]): Promise<CountedValues> {
    const context = this.#context;
    const { agent, keeper, device, ledger } = context;
    const { quorum } = ledger.state.constitution;
    const voter = await votersToAsk(context, call, voterIds(context), quorum);
    const relationship = PREFIX + toHex(labelled("aura/counter/v1", name).subarray(0, 24));
    const { session, result } = agent.start(countProtocol, {
      participants: { counter: device.id, voter },
      params: { relationship, quorum, tries: 4 * voter.length, ...present({ range }) },
      inputs: { keeper },
      signal: call.signal,
    });
    return result.catch((error: unknown) => {
      if (!(error instanceof ProtocolError) || error.reason !== "AbortStep") throw error;
      const silent = silentVoters(context, session.id, ShowCount.name);
      if (voter.length - silent.length < quorum)
        throw noQuorumError(this.#context, call, "Aborted", silent, quorum);
      throw call.aborted(
        "Conflict",
        `did not get ${quorum} votes from ${voter.join(", ")}`,
        "Try again. If devices count at the same time, reserve ranges with size",
      );
    });
  }
}
