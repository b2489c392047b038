/** Mutations of the order in which a device writes and waits, of who hears it, and of whose steps it writes. */
import type { AnyEvent } from "../../../dsl/model/event.ts";
import { allNodes, isEventWait, isEventWrite } from "../../../dsl/projection/script.ts";
import type { EventWrite, Script, ScriptBody, ScriptNode } from "../../../dsl/projection/script.ts";
import { aside, isTold, listsOf, moved, pause, replaced } from "../edit.ts";
import type { Liar } from "./liar.ts";
import type { Attack, Overheard, Mutation } from "./mutation.ts";

/** The attack of a mutation that asks for no more than the script. */
const plain = (name: string, does: string, script: Script): Attack => ({
  name,
  does,
  change: () => script,
});

const writesOf = ({ steps }: Script): readonly EventWrite[] => allNodes(steps).filter(isEventWrite);

/** The writes that an honest session comes to. */
const takenWrites = (script: Script, { payloads }: Overheard): readonly EventWrite[] =>
  writesOf(script).filter(({ label }) => payloads.has(label));

/** The writes and waits that an honest session comes to; the waits that tell of a choice are none. */
const takenTalks = (body: ScriptBody, script: Script, { payloads }: Overheard): ScriptBody =>
  body.filter(
    (node) =>
      payloads.has(node.label ?? "") &&
      (isEventWrite(node) || (isEventWait(node) && !isTold(script, node))),
  );

const omit: Mutation = (script, overheard) =>
  takenWrites(script, overheard).map((node) =>
    plain(`omit:${node.label}`, `never writes ${node.label}`, replaced(script, node, [])),
  );

const hurry: Mutation = (script, overheard) =>
  takenTalks(allNodes(script.steps), script, overheard)
    .filter(isEventWait)
    .map((node) =>
      plain(`hurry:${node.label}`, `does not wait for ${node.label}`, replaced(script, node, [])),
    );

const repeat: Mutation = (script, overheard) =>
  takenWrites(script, overheard).map((node) =>
    plain(
      `repeat:${node.label}`,
      `writes ${node.label} twice`,
      replaced(script, node, [node, node]),
    ),
  );

const describe = (node: ScriptNode): string =>
  `${isEventWrite(node) ? "it writes" : "it has received"} ${node.label ?? ""}`;

/** Writes before what must come first: what is revealed too early is among it. */
const early: Mutation = (script, overheard) =>
  listsOf(script.steps).flatMap((body) => {
    const talks = takenTalks(body, script, overheard);
    return talks.filter(isEventWrite).flatMap((node) =>
      talks.slice(0, talks.indexOf(node)).map((other) => {
        const to = `${isEventWrite(other) ? "write" : "wait"}-${other.label ?? ""}`;
        const does = `writes ${node.label} before ${describe(other)}`;
        return plain(`early:${node.label}:${to}`, does, moved(script, node, "before", other));
      }),
    );
  });

const late: Mutation = (script) =>
  listsOf(script.steps).flatMap((body) =>
    body.flatMap((node, index) => {
      const next = body[index + 1];
      if (!isEventWrite(node) || next === undefined || !isEventWait(next)) return [];
      const does = `writes ${node.label} only when ${describe(next)}`;
      return [plain(`late:${node.label}`, does, moved(script, node, "after", next))];
    }),
  );

/** Takes a branch that is not its to take: by its own decision, or before it was told. */
const branch: Mutation = (script) =>
  allNodes(script.steps).flatMap((node) => {
    if (node.instruction !== "Branch") return [];
    return Object.entries(node.branches).map(([name, body]) => {
      const does = `takes branch ${name} regardless of ${node.label}`;
      const wrong =
        node.decide === undefined ? body.slice(1) : [{ ...node, decide: () => name } as const];
      return plain(`branch:${name}`, does, replaced(script, node, wrong));
    });
  });

const quit: Mutation = (script, overheard) =>
  takenTalks(allNodes(script.steps), script, overheard).map((node) => {
    const abort = { instruction: "Abort", label: "abort", reason: "it has enough" } as const;
    const kind = isEventWrite(node) ? "write" : "wait";
    const does = `aborts before ${describe(node)}`;
    return plain(`quit:${kind}-${node.label ?? ""}`, does, replaced(script, node, [abort]));
  });

/** From a step on, some or all of the others hear nothing more. */
const falling =
  (name: string, whom: string, choose: (liar: Liar) => readonly string[]) =>
  (script: Script, overheard: Overheard): readonly Attack[] => {
    const ends = allNodes(script.steps).filter(({ instruction }) => instruction === "Return");
    const nodes = [...takenWrites(script, overheard), ...ends];
    return nodes.map((node) => {
      const isEnd = node.instruction === "Return";
      const change = (liar: Liar) =>
        replaced(script, node, [pause, aside(() => liar.hush(choose(liar))), node]);
      return {
        name: `${name}:${isEnd ? "end" : node.label}`,
        does: `withholds its events from ${whom} starting at ${isEnd ? "the end" : node.label}`,
        change,
      };
    });
  };

const twin: Mutation = (script) => [
  {
    name: "twin",
    does: "runs twice with different randomness; half of the peers see each run",
    change: () => script,
    isTwin: true,
  },
];

/** Signs a step of another role with its own name. */
const usurp: Mutation = (script, { scripts, roles, payloads }) => {
  const own = new Set([script.role, ...roles].flatMap((role) => labelsIn(scripts[role])));
  const foreign = Object.values(scripts).flatMap(writesOf);
  return foreign
    .filter(({ label, sealedTo }) => !own.has(label) && sealedTo === undefined)
    .filter(({ label }) => payloads.has(label))
    .map(({ label, event }) => ({
      name: `usurp:${label}`,
      does: `writes ${label}, a step of another role`,
      change: (liar) => first(script, () => liar.write(entry(label, event, payloads))),
    }));
};

/** Signs a step with the name of another device, and its own key. */
const pose: Mutation = (script, { payloads }) =>
  writesOf(script)
    .filter(({ label, sealedTo }) => sealedTo === undefined && payloads.has(label))
    .map(({ label, event }) => ({
      name: `pose:${label}`,
      does: `writes ${label} in the name of another device`,
      change: (liar) =>
        first(script, () => {
          const [author] = liar.peers;
          if (author === undefined) return;
          liar.tell(liar.sign({ ...entry(label, event, payloads), author }), liar.others);
        }),
    }));

const entry = (step: string, event: AnyEvent, payloads: Overheard["payloads"]) => ({
  step,
  type: event.name,
  payload: payloads.get(step),
});

const labelsIn = (script: Script | undefined): readonly string[] =>
  script === undefined ? [] : writesOf(script).map(({ label }) => label);

function first(script: Script, action: () => void): Script {
  return { ...script, steps: [aside(action), ...script.steps] };
}

export const orderMutations: Readonly<Record<string, Mutation>> = Object.freeze({
  omit,
  hurry,
  repeat,
  early,
  late,
  branch,
  quit,
  mute: falling("mute", "nobody", ({ others }) => others),
  withhold: falling("withhold", "one device", ({ peers }) => peers.slice(0, 1)),
  twin,
  usurp,
  pose,
});
