/**
 * Mutations that reorder or omit a device's writes and waits, withhold its events, or write the
 * steps of other roles and devices.
 */
import type { AnyEvent } from "../../../dsl/model/event.ts";
import { allNodes, isEventWait, isEventWrite } from "../../../dsl/projection/script.ts";
import type { EventWrite, Script, ScriptBody, ScriptNode } from "../../../dsl/projection/script.ts";
import { extraStep, announcesChoice, listsOf, moveNode, pause, replaceNode } from "../edit.ts";
import type { ByzantineDevice } from "./byzantine-device.ts";
import type { Attack, BaselineFacts, Mutation } from "./mutation.ts";

/** Builds an attack that only replaces the Byzantine device's script. */
const scriptAttack = (name: string, does: string, script: Script): Attack => ({
  name,
  does,
  change: () => script,
});

const writesOf = ({ steps }: Script): readonly EventWrite[] => allNodes(steps).filter(isEventWrite);

/** Returns the script's writes that the honest session reached. */
const reachedWrites = (script: Script, { payloads }: BaselineFacts): readonly EventWrite[] =>
  writesOf(script).filter(({ label }) => payloads.has(label));

/**
 * Returns the writes and waits that the honest session reached, except the waits that announce a
 * choice.
 */
const reachedMessages = (
  body: ScriptBody,
  script: Script,
  { payloads }: BaselineFacts,
): ScriptBody =>
  body.filter(
    (node) =>
      payloads.has(node.label ?? "") &&
      (isEventWrite(node) || (isEventWait(node) && !announcesChoice(script, node))),
  );

const omit: Mutation = (script, baseline) =>
  reachedWrites(script, baseline).map((node) =>
    scriptAttack(`omit:${node.label}`, `never writes ${node.label}`, replaceNode(script, node, [])),
  );

/** Skips one wait, so that the attacker acts before that message has arrived. */
const hurry: Mutation = (script, baseline) =>
  reachedMessages(allNodes(script.steps), script, baseline)
    .filter(isEventWait)
    .map((node) =>
      scriptAttack(
        `hurry:${node.label}`,
        `does not wait for ${node.label}`,
        replaceNode(script, node, []),
      ),
    );

const repeat: Mutation = (script, baseline) =>
  reachedWrites(script, baseline).map((node) =>
    scriptAttack(
      `repeat:${node.label}`,
      `writes ${node.label} twice`,
      replaceNode(script, node, [node, node]),
    ),
  );

const describe = (node: ScriptNode): string =>
  `${isEventWrite(node) ? "it writes" : "it has received"} ${node.label ?? ""}`;

/** Moves a write ahead of an earlier write or wait, for example to reveal a value too early. */
const early: Mutation = (script, baseline) =>
  listsOf(script.steps).flatMap((body) => {
    const messages = reachedMessages(body, script, baseline);
    return messages.filter(isEventWrite).flatMap((node) =>
      messages.slice(0, messages.indexOf(node)).map((other) => {
        const to = `${isEventWrite(other) ? "write" : "wait"}-${other.label ?? ""}`;
        const does = `writes ${node.label} before ${describe(other)}`;
        return scriptAttack(
          `early:${node.label}:${to}`,
          does,
          moveNode(script, node, "before", other),
        );
      }),
    );
  });

/** Delays a write until after the wait that follows it. */
const late: Mutation = (script) =>
  listsOf(script.steps).flatMap((body) =>
    body.flatMap((node, index) => {
      const next = body[index + 1];
      if (!isEventWrite(node) || next === undefined || !isEventWait(next)) return [];
      const does = `writes ${node.label} only when ${describe(next)}`;
      return [scriptAttack(`late:${node.label}`, does, moveNode(script, node, "after", next))];
    }),
  );

/**
 * Forces each branch of each choice, ignoring the device's own `decide` or the deciding role's
 * message.
 */
const branch: Mutation = (script) =>
  allNodes(script.steps).flatMap((node) => {
    if (node.instruction !== "Branch") return [];
    return Object.entries(node.branches).map(([name, body]) => {
      const does = `takes branch ${name} regardless of ${node.label}`;
      // A role that does not decide runs the branch without its first step, the wait for the
      // choice's message.
      const wrong =
        node.decide === undefined ? body.slice(1) : [{ ...node, decide: () => name } as const];
      return scriptAttack(`branch:${name}`, does, replaceNode(script, node, wrong));
    });
  });

/**
 * Generates attacks in which the Byzantine device aborts just before one of its writes or waits.
 */
const quit: Mutation = (script, baseline) =>
  reachedMessages(allNodes(script.steps), script, baseline).map((node) => {
    const abort = { instruction: "Abort", label: "abort", reason: "the attacker quits" } as const;
    const kind = isEventWrite(node) ? "write" : "wait";
    const does = `aborts before ${describe(node)}`;
    return scriptAttack(
      `quit:${kind}-${node.label ?? ""}`,
      does,
      replaceNode(script, node, [abort]),
    );
  });

/**
 * Builds a mutation in which the attacker withholds its events from the chosen devices, starting at
 * some step. It pauses first, so that its earlier events still arrive.
 */
const withholding =
  (name: string, whom: string, choose: (attacker: ByzantineDevice) => readonly string[]) =>
  (script: Script, baseline: BaselineFacts): readonly Attack[] => {
    const ends = allNodes(script.steps).filter(({ instruction }) => instruction === "Return");
    const nodes = [...reachedWrites(script, baseline), ...ends];
    return nodes.map((node) => {
      const isEnd = node.instruction === "Return";
      const change = (attacker: ByzantineDevice) =>
        replaceNode(script, node, [pause, extraStep(() => attacker.mute(choose(attacker))), node]);
      return {
        name: `${name}:${isEnd ? "end" : node.label}`,
        does: `withholds its events from ${whom} starting at ${isEnd ? "the end" : node.label}`,
        change,
      };
    });
  };

/**
 * Runs two instances of the device with the same keys, so that it equivocates wherever it draws
 * randomness.
 */
const twin: Mutation = (script) => [
  {
    name: "twin",
    does: "runs twice with different randomness; half of the peers see each run",
    change: () => script,
    isTwin: true,
  },
];

/** Writes a step of another role, signed by the attacker as itself. */
const usurp: Mutation = (script, { scripts, roles, payloads }) => {
  const own = new Set([script.role, ...roles].flatMap((role) => labelsIn(scripts[role])));
  const foreign = Object.values(scripts).flatMap(writesOf);
  return foreign
    .filter(({ label, sealedTo }) => !own.has(label) && sealedTo === undefined)
    .filter(({ label }) => payloads.has(label))
    .map(({ label, event }) => ({
      name: `usurp:${label}`,
      does: `writes ${label}, a step of another role`,
      change: (attacker) =>
        prependStep(script, () => attacker.write(eventFields(label, event, payloads))),
    }));
};

/** Writes a step that names another device as its author, signed with the attacker's key. */
const pose: Mutation = (script, { payloads }) =>
  writesOf(script)
    .filter(({ label, sealedTo }) => sealedTo === undefined && payloads.has(label))
    .map(({ label, event }) => ({
      name: `pose:${label}`,
      does: `writes ${label} in the name of another device`,
      change: (attacker) =>
        prependStep(script, () => {
          const [author] = attacker.peers;
          if (author === undefined) return;
          attacker.deliver(
            attacker.sign({ ...eventFields(label, event, payloads), author }),
            attacker.others,
          );
        }),
    }));

const eventFields = (step: string, event: AnyEvent, payloads: BaselineFacts["payloads"]) => ({
  step,
  type: event.name,
  payload: payloads.get(step),
});

const labelsIn = (script: Script | undefined): readonly string[] =>
  script === undefined ? [] : writesOf(script).map(({ label }) => label);

function prependStep(script: Script, action: () => void): Script {
  return { ...script, steps: [extraStep(action), ...script.steps] };
}

export const orderMutations: Readonly<Record<string, Mutation>> = Object.freeze({
  omit,
  hurry,
  repeat,
  early,
  late,
  branch,
  quit,
  mute: withholding("mute", "everyone", ({ others }) => others),
  withhold: withholding("withhold", "one device", ({ peers }) => peers.slice(0, 1)),
  twin,
  usurp,
  pose,
});
