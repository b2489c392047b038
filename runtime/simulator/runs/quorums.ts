/**
 * Checks that a combined value does not depend on the quorum. A `collect` step gathers one
 * contribution from each of several devices, and may end once a quorum has sent. A combining action
 * turns those contributions into one value, such as a signature. After a run, each such action is
 * called again with other quorums.
 */
import { accepted } from "../../../dsl/model/action.ts";
import type { AnyAccept, Awaitable, Contribution, Verdict } from "../../../dsl/model/action.ts";
import { allNodes, changedBody } from "../../../dsl/projection/script.ts";
import type { Script, ScriptNode } from "../../../dsl/projection/script.ts";
import type { AnyEvent } from "../../../dsl/model/event.ts";
import { detached } from "../../event/detached.ts";
import type { SignedEvent } from "../../event/envelope.ts";
import { readPayload } from "../../event/group-signed.ts";
import { sameValue } from "../../value/canonical.ts";
import { callAuthor } from "../../interpreter/instruction.ts";
import type { Action } from "../../interpreter/instruction.ts";
import type { ScriptsByRole } from "../../monitor/local-types.ts";

/**
 * One recorded call of a combining action: its step, its argument and the value that it returned.
 */
interface Combination {
  readonly label: string;
  /** The label of the `collect` whose contributions are combined. */
  readonly of: string;
  readonly action: Action;
  readonly context: Readonly<Record<string, unknown>>;
  readonly value: unknown;
  /** The `accept` check of the `collect`. Absent if all contributions count. */
  readonly judge: AcceptCheck | undefined;
}

/** Runs a device's `accept` check on another device's contribution. */
type AcceptCheck = (event: SignedEvent) => Awaitable<Verdict>;

/**
 * Records the calls of combining actions during a run, and repeats them afterwards with other
 * quorums.
 */
export class QuorumWitness {
  readonly #combinations: Combination[] = [];
  /**
   * The `accept` checks by session, collect and iteration. The key without an iteration has the
   * latest check.
   */
  readonly #acceptChecks = new Map<string, AcceptCheck>();
  /** The event types of collects, by the collect's label and the type's name. */
  readonly #types = new Map<string, AnyEvent>();

  /** Wraps the scripts so that each call of a combining action is recorded. */
  watch(scripts: ScriptsByRole): ScriptsByRole {
    return Object.fromEntries(
      Object.entries(scripts).map(([role, script]) => [role, this.#watchScript(script)]),
    );
  }

  /**
   * Returns a message for each step whose value differs between two quorums of the honest `events`.
   */
  async differing(events: readonly SignedEvent[]): Promise<readonly string[]> {
    const parsed = events.map((event) => this.#parsed(event));
    const wrong = new Map<string, string>();
    const tried = new Set<string>();
    for (const combination of this.#combinations) {
      const { label, of, context, value } = combination;
      // Skip an action that already failed in the run, because that failure is reported separately.
      if ((await Promise.allSettled([value]))[0].status === "rejected") continue;
      for (const quorum of await otherQuorums(combination, parsed)) {
        // Try each quorum once. Devices compute the same value from it, which `agreement` checks.
        const key = [label, of, context["turn"], ...quorum.map(({ hash }) => hash)].join();
        if (wrong.has(label) || tried.has(key)) continue;
        tried.add(key);
        const difference = await differenceOf(combination, quorum);
        if (difference !== undefined) wrong.set(label, difference);
      }
    }
    return [...wrong.values()];
  }

  /** Returns the event with its payload parsed, as actions see it. */
  #parsed(event: SignedEvent): SignedEvent {
    const type = this.#types.get(`${event.step} ${event.type}`);
    const reading = type && readPayload(type, event.payload);
    return reading !== undefined && "value" in reading
      ? { ...event, payload: reading.value }
      : event;
  }

  #watchScript(script: Script): Script {
    // Keep the identity of a script that combines nothing, so that its cached analyses stay valid.
    if (!hasCombiningStep(script)) return script;
    const steps = changedBody(script.steps, (body) => body.map((node) => this.#watchNode(node)));
    return { ...script, steps };
  }

  #watchNode(node: ScriptNode): ScriptNode {
    if (node.instruction === "RunSubProtocol") {
      return { ...node, script: this.#watchScript(node.script) };
    }
    if (node.instruction === "AwaitThreshold")
      this.#types.set(`${node.label} ${node.event.name}`, node.event);
    if (node.instruction === "AwaitThreshold" && node.accept !== undefined) {
      return { ...node, accept: this.#recordingAccept(node.label, node.accept) };
    }
    if (node.instruction !== "Compute" || node.combines === undefined) return node;
    const { label, combines: of, action } = node;
    const watched = (context: Combination["context"]): unknown => {
      const value = callAuthor(action, context);
      const judge = acceptCheckKeys(of, context).flatMap(
        (key) => this.#acceptChecks.get(key) ?? [],
      )[0];
      this.#combinations.push({ label, of, action, context, value, judge });
      return value;
    };
    return { ...node, action: watched };
  }

  #recordingAccept(label: string, accept: AnyAccept) {
    return (payload: unknown, context: Combination["context"]): Awaitable<Verdict> => {
      const judge: AcceptCheck = (event) =>
        callAuthor(accept, detached(event.payload), withField(context, "author", event.author));
      for (const key of acceptCheckKeys(label, context)) this.#acceptChecks.set(key, judge);
      return callAuthor(accept, payload, context);
    };
  }
}

/** Returns the keys into `#acceptChecks`: first with the iteration, then without. */
function acceptCheckKeys(
  collect: string,
  { session, turn }: Combination["context"],
): readonly string[] {
  return [[session, collect, turn].join(), [session, collect].join()];
}

function hasCombiningStep({ steps }: Script): boolean {
  return allNodes(steps).some((node) =>
    node.instruction === "RunSubProtocol"
      ? hasCombiningStep(node.script)
      : node.instruction === "Compute" && node.combines !== undefined,
  );
}

/** Copies a context with another value under `label`. Lazy getters stay lazy. */
function withField(context: object, label: string, value: unknown): object {
  const fields = Object.getOwnPropertyDescriptors(context);
  return Object.defineProperties({}, { ...fields, [label]: { value, enumerable: true } });
}

/** The number of alternative quorums to try, which covers every quorum of five devices. */
const MAX_QUORUMS = 10;

/**
 * Returns other quorums of contributions, of the size that the simulated run combined, starting
 * with the one that overlaps the run's least.
 */
async function otherQuorums(
  { context, of, judge = () => accepted }: Combination,
  events: readonly SignedEvent[],
): Promise<readonly (readonly Contribution<unknown>[])[]> {
  const used: unknown = context[of];
  if (!Array.isArray(used)) return [];
  const hashes = new Set(used.map(({ hash }: Contribution<unknown>) => hash));
  const usedEvents = events.filter(({ hash }) => hashes.has(hash));
  const [one] = usedEvents;
  const others: SignedEvent[] = [];
  for (const event of events) {
    const { session, step, iteration, hash } = event;
    const isSameCollect =
      session === one?.session && step === one.step && iteration === one.iteration;
    if (isSameCollect && !hashes.has(hash) && (await judge(event)).accepted) others.push(event);
  }
  const quorums: (readonly SignedEvent[])[] = [];
  for (const quorum of subsets([...others, ...usedEvents], used.length)) {
    if (quorum.every(({ hash }) => hashes.has(hash))) continue;
    if (quorums.push(quorum) === MAX_QUORUMS) break;
  }
  return quorums.map((quorum) =>
    detached(
      quorum
        .toSorted((a, b) => (a.author < b.author ? -1 : 1))
        .map(({ author, payload, hash }) => ({ author, payload, hash })),
    ),
  );
}

function* subsets<T>(items: readonly T[], size: number): Generator<readonly T[]> {
  if (size === 0) {
    yield [];
    return;
  }
  for (const [index, first] of items.slice(0, Math.max(0, items.length - size + 1)).entries())
    for (const rest of subsets(items.slice(index + 1), size - 1)) yield [first, ...rest];
}

/**
 * Calls a combining action again with the contributions in `quorum`, and returns a message if it
 * throws or gives another value than in the simulated run.
 */
async function differenceOf(
  { label, of, action, context, value }: Combination,
  quorum: readonly Contribution<unknown>[],
): Promise<string | undefined> {
  try {
    if (sameValue(await callAuthor(action, withField(context, of, quorum)), await value))
      return undefined;
    return `two quorums of ${of} give different values of ${label}`;
  } catch {
    return `${label} throws for the quorum ${quorum.map(({ author }) => author).join(", ")} of ${of}`;
  }
}
