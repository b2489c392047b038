/**
 * Whether every quorum gives the same: what everyone combines in a run is combined again afterwards,
 * from other contributions of the same step.
 */
import { accepted } from "../../../dsl/action.ts";
import type { AnyAccept, Awaitable, Contribution, Verdict } from "../../../dsl/action.ts";
import { allNodes, changedBody } from "../../../dsl/projection/script.ts";
import type { Script, ScriptNode } from "../../../dsl/projection/script.ts";
import type { AnyEvent } from "../../../dsl/event.ts";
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
}

/** Whether a device counts what another one has contributed. */
type Judge = (event: SignedEvent) => Awaitable<Verdict>;

export class QuorumWitness {
  readonly #combinations: Combination[] = [];
  /** By collect and device. */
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
    for (const combination of this.#combinations) {
      const { label, of, action, context, value } = combination;
      const judge = this.#judges.get(`${of} ${String(context["self"])}`);
      const other = await otherQuorum(combination, parsed, judge);
      if (wrong.has(label) || other === undefined) continue;
      const again = await callAuthor(action, given(context, of, other));
      if (sameValue(again, await value)) continue;
      wrong.set(label, `two quorums of ${of} give different values of ${label}`);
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
      this.#combinations.push({ label, of, action, context, value });
      return value;
    };
    return { ...node, action: watched };
  }

  #judging(label: string, accept: AnyAccept) {
    return (payload: unknown, context: Combination["context"]): Awaitable<Verdict> => {
      this.#judges.set(`${label} ${String(context["self"])}`, (event) =>
        callAuthor(accept, detached(event.payload), given(context, "author", event.author)),
      );
      return callAuthor(accept, payload, context);
    };
  }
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

/**
 * As many contributions as were combined, and not the same; `undefined` where there are no others.
 *
 * @param judge without it, all count
 */
async function otherQuorum(
  { context, of }: Combination,
  events: readonly SignedEvent[],
  judge: Judge = () => accepted,
): Promise<readonly Contribution<unknown>[] | undefined> {
  const used = context[of];
  if (!Array.isArray(used)) return undefined;
  const hashes = new Set(used.map(({ hash }: Contribution<unknown>) => hash));
  const one = events.find(({ hash }) => hashes.has(hash));
  const all = events
    .filter(
      ({ session, step, iteration }) =>
        session === one?.session && step === one.step && iteration === one.iteration,
    )
    .toSorted((a, b) => (a.author < b.author ? 1 : -1));
  // The others first: the two have as little in common as can be.
  const others: SignedEvent[] = [];
  for (const event of all.filter(({ hash }) => !hashes.has(hash))) {
    if ((await judge(event)).accepted) others.push(event);
  }
  if (others.length === 0) return undefined;
  const chosen = [...others, ...all.filter(({ hash }) => hashes.has(hash))].slice(0, used.length);
  return detached(
    chosen
      .toSorted((a, b) => (a.author < b.author ? -1 : 1))
      .map(({ author, payload, hash }) => ({ author, payload, hash })),
  );
}
