/**
 * Whether every quorum gives the same: what everyone combines in a run is combined again afterwards,
 * from other contributions of the same step.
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

interface Combination {
  readonly label: string;
  /** The collect. */
  readonly of: string;
  readonly action: Action;
  readonly context: Readonly<Record<string, unknown>>;
  readonly value: unknown;
  /** Absent if all contributions count. */
  readonly judge: Judge | undefined;
}

/** Whether a device counts what another one has contributed. */
type Judge = (event: SignedEvent) => Awaitable<Verdict>;

export class QuorumWitness {
  readonly #combinations: Combination[] = [];
  /** By session and collect: in each iteration, and the latest. */
  readonly #judges = new Map<string, Judge>();
  /** The event types of collects, by label and name. */
  readonly #types = new Map<string, AnyEvent>();

  /** The same scripts; what their actions combine is kept in mind. */
  watch(scripts: ScriptsByRole): ScriptsByRole {
    return Object.fromEntries(
      Object.entries(scripts).map(([role, script]) => [role, this.#watched(script)]),
    );
  }

  /** Says of which steps two quorums among the honest `events` give different values. */
  async differing(events: readonly SignedEvent[]): Promise<readonly string[]> {
    const parsed = events.map((event) => this.#parsed(event));
    const wrong = new Map<string, string>();
    const tried = new Set<string>();
    for (const combination of this.#combinations) {
      const { label, of, context, value } = combination;
      // An action that failed in the run is reported as that.
      if ((await Promise.allSettled([value]))[0].status === "rejected") continue;
      for (const quorum of await otherQuorums(combination, parsed)) {
        // Devices that combine the same quorum compute the same, and `agreement` compares their values.
        const key = [label, of, context["turn"], ...quorum.map(({ hash }) => hash)].join();
        if (wrong.has(label) || tried.has(key)) continue;
        tried.add(key);
        const difference = await differenceOf(combination, quorum);
        if (difference !== undefined) wrong.set(label, difference);
      }
    }
    return [...wrong.values()];
  }

  /** The event with its payload as actions see it. */
  #parsed(event: SignedEvent): SignedEvent {
    const type = this.#types.get(`${event.step} ${event.type}`);
    const reading = type && readPayload(type, event.payload);
    return reading !== undefined && "value" in reading
      ? { ...event, payload: reading.value }
      : event;
  }

  #watched(script: Script): Script {
    // One that combines nothing stays itself: what was found out about it still holds.
    if (!combinesIn(script)) return script;
    const steps = changedBody(script.steps, (body) => body.map((node) => this.#node(node)));
    return { ...script, steps };
  }

  #node(node: ScriptNode): ScriptNode {
    if (node.instruction === "RunSubProtocol") {
      return { ...node, script: this.#watched(node.script) };
    }
    if (node.instruction === "AwaitThreshold")
      this.#types.set(`${node.label} ${node.event.name}`, node.event);
    if (node.instruction === "AwaitThreshold" && node.accept !== undefined) {
      return { ...node, accept: this.#judging(node.label, node.accept) };
    }
    if (node.instruction !== "Compute" || node.combines === undefined) return node;
    const { label, combines: of, action } = node;
    const watched = (context: Combination["context"]): unknown => {
      const value = callAuthor(action, context);
      const judge = judgeKeys(of, context).flatMap((key) => this.#judges.get(key) ?? [])[0];
      this.#combinations.push({ label, of, action, context, value, judge });
      return value;
    };
    return { ...node, action: watched };
  }

  #judging(label: string, accept: AnyAccept) {
    return (payload: unknown, context: Combination["context"]): Awaitable<Verdict> => {
      const judge: Judge = (event) =>
        callAuthor(accept, detached(event.payload), given(context, "author", event.author));
      for (const key of judgeKeys(label, context)) this.#judges.set(key, judge);
      return callAuthor(accept, payload, context);
    };
  }
}

function judgeKeys(collect: string, { session, turn }: Combination["context"]): readonly string[] {
  return [[session, collect, turn].join(), [session, collect].join()];
}

function combinesIn({ steps }: Script): boolean {
  return allNodes(steps).some((node) =>
    node.instruction === "RunSubProtocol"
      ? combinesIn(node.script)
      : node.instruction === "Compute" && node.combines !== undefined,
  );
}

/** The same context with another value under one label; what it makes when asked for, it still does. */
function given(context: object, label: string, value: unknown): object {
  const fields = Object.getOwnPropertyDescriptors(context);
  return Object.defineProperties({}, { ...fields, [label]: { value, enumerable: true } });
}

/** Enough for every quorum among five devices. */
const MOST_QUORUMS = 10;

/** Other sets of as many contributions as were combined, beginning with the one that shares the fewest. */
async function otherQuorums(
  { context, of, judge = () => accepted }: Combination,
  events: readonly SignedEvent[],
): Promise<readonly (readonly Contribution<unknown>[])[]> {
  const used: unknown = context[of];
  if (!Array.isArray(used)) return [];
  const hashes = new Set(used.map(({ hash }: Contribution<unknown>) => hash));
  const own = events.filter(({ hash }) => hashes.has(hash));
  const [one] = own;
  const others: SignedEvent[] = [];
  for (const event of events) {
    const { session, step, iteration, hash } = event;
    const isPeer = session === one?.session && step === one.step && iteration === one.iteration;
    if (isPeer && !hashes.has(hash) && (await judge(event)).accepted) others.push(event);
  }
  const quorums: (readonly SignedEvent[])[] = [];
  for (const quorum of subsets([...others, ...own], used.length)) {
    if (quorum.every(({ hash }) => hashes.has(hash))) continue;
    if (quorums.push(quorum) === MOST_QUORUMS) break;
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

/** How combining `quorum` differs from the run, if it does. */
async function differenceOf(
  { label, of, action, context, value }: Combination,
  quorum: readonly Contribution<unknown>[],
): Promise<string | undefined> {
  try {
    if (sameValue(await callAuthor(action, given(context, of, quorum)), await value))
      return undefined;
    return `two quorums of ${of} give different values of ${label}`;
  } catch {
    return `${label} throws for the quorum ${quorum.map(({ author }) => author).join(", ")} of ${of}`;
  }
}
