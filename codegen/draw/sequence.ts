/** Renders a global type as a Mermaid sequence diagram. */
import { amountText } from "../../dsl/model/code.ts";
import type {
  Branch,
  Call,
  GlobalStep,
  GlobalType,
  Send,
  Wait,
  Rec,
} from "../../dsl/model/global.ts";
import { everyone } from "../../dsl/index.ts";
import { unlessVetoed } from "../write/describe.ts";
import { UNTIL_CANCELLED } from "../../dsl/model/stream.ts";

/** Returns the Mermaid source of the choreography's sequence diagram. */
export function drawSequence<Code>(global: GlobalType<Code>): string {
  const roles = Object.keys(global.roles);
  const participants = roles.map((role) => {
    const name = global.roles[role] === "many" ? `${role}*` : role;
    return `participant ${participant(role)}${name === participant(role) ? "" : ` as ${name}`}`;
  });
  const end =
    global.result === undefined
      ? Object.entries(global.results ?? {}).map(([role, label]) =>
          noteOver([role], `its private result is ${label}`),
        )
      : [noteOver(roles, `the result is ${global.result}`)];
  const steps = drawSteps(global.steps, global.roles);
  const lines = [`title ${escaped(global.name)}`, ...participants, ...steps, ...end];
  return `${["sequenceDiagram", ...nested(lines)].join("\n")}\n`;
}

/** Says for each role whether one device plays it, or many (a family). */
type RoleKinds = GlobalType<unknown>["roles"];

function drawSteps<Code>(steps: readonly GlobalStep<Code>[], kinds: RoleKinds): readonly string[] {
  return steps.flatMap((step) => drawStep(step, kinds));
}

function drawStep<Code>(step: GlobalStep<Code>, kinds: RoleKinds): readonly string[] {
  const roles = Object.keys(kinds);
  switch (step.verb) {
    case "broadcast":
      return arrows(
        step.by,
        roles,
        `${step.label}${optionalMark(step.onTimeout)}${pinsNote(step)}${failoverNote(step)}${onlyNote(step)}${deadlineNote(step)}${undoNote(step)}${commitNote(step)}`,
        kinds,
      );
    case "send":
      return arrows(
        step.by,
        [step.to],
        `${step.label}${optionalMark(step.onTimeout)}${receiverNote(step)}${sealedNote(step)}${onlyNote(step)}${deadlineNote(step)}${undoNote(step)}${commitNote(step)}`,
      );
    case "collect":
      return arrows(
        step.by,
        roles,
        `${step.label}*${optionalMark(step.onTimeout)} ${quorumNote(step)}${deadlineNote(step)}${undoNote(step)}`,
        kinds,
      );
    case "distribute": {
      const text = `${step.label}*${optionalMark(step.onTimeout)} ${quorumNote(step)}${sealedNote(step)}${deadlineNote(step)}${undoNote(step)}`;
      return arrows(step.by, [step.to], text, kinds);
    }
    case "local":
      return [noteOver(rolesAt(step.at, roles), `${step.label}${undoNote(step)}`)];
    case "wait":
      return [noteOver(rolesAt(step.at, roles), `${step.label} (${waitText(step)})`)];
    case "check":
      return [noteOver(rolesAt(step.at, roles), `${step.label} (is ${step.of} there?)`)];
    case "choice": {
      const who =
        step.by === everyone
          ? "everyone decides"
          : `${step.only === undefined ? "" : "one "}${step.by} decides`;
      return drawParts("alt", "else", step.branches, `(${who})`, kinds);
    }
    case "rec":
      return [`loop ${escaped(loopTitle(step))}`, ...nested(drawSteps(step.steps, kinds)), "end"];
    case "again":
      return [noteOver(roles, `repeat ${step.label}`)];
    case "parallel":
      if (step.first === undefined) return drawParts("par", "and", step.blocks, "", kinds);
      return [
        ...drawParts("par", "and", step.blocks, "(the first to end wins)", kinds),
        noteOver([step.first], "records the winner, and the other blocks stop"),
      ];
    case "call":
      return drawCall(step, roles);
    case "acquire":
    case "release": {
      const text = `${step.label} = ${step.verb} ${step.lock} by ${callText(step)}`;
      return [noteOver(rolesInCall(step, roles), text)];
    }
    case "abort":
      return arrows(step.by, roles, `abort, ${step.reason}`, undefined, "-x");
  }
}

/**
 * Returns an arrow from `from` to each role in `to`. The arrow to itself is drawn only if `from` is
 * a family or there is no other receiver.
 */
function arrows(
  from: string,
  to: readonly string[],
  text: string,
  kinds?: RoleKinds,
  arrow = "->>",
): readonly string[] {
  const amongThemselves = kinds?.[from] === "many";
  const others = to.filter((role) => role !== from || amongThemselves);
  const receivers = others.length === 0 ? [from] : others;
  return receivers.map(
    (role) => `${participant(from)}${arrow}${participant(role)}: ${escaped(text)}`,
  );
}

function noteOver(roles: readonly string[], text: string): string {
  const first = roles[0];
  const last = roles.at(-1);
  const ends = [...new Set([first, last])].flatMap((role) =>
    role === undefined ? [] : [participant(role)],
  );
  return `Note over ${ends.join(",")}: ${escaped(text)}`;
}

/**
 * Draws a choice's branches or a parallel step's blocks. `first` and `others` are the Mermaid
 * keywords that open them, and `remark` follows the first one's label.
 */
function drawParts<Code>(
  first: string,
  others: string,
  parts: readonly Branch<Code>[],
  remark: string,
  kinds: RoleKinds,
): readonly string[] {
  const lines = parts.flatMap(({ label, steps }, index) => [
    `${index === 0 ? first : others} ${escaped(`${label} ${index === 0 ? remark : ""}`.trim())}`,
    ...nested(drawSteps(steps, kinds)),
  ]);
  return [...lines, "end"];
}

function rolesAt(place: string, roles: readonly string[]): readonly string[] {
  return place === everyone ? roles : [place];
}

interface CallLike {
  readonly callee: { readonly name: string };
  readonly roles: Readonly<Record<string, string>>;
}

/** Returns the roles that take part in a call, in the diagram's order. */
function rolesInCall({ roles }: CallLike, all: readonly string[]): readonly string[] {
  const ours = new Set(Object.values(roles));
  return all.filter((role) => ours.has(role));
}

function drawCall<Code>(step: Call<Code>, roles: readonly string[]): readonly string[] {
  const { label, each, atLeast, onAbort, onTimeout } = step;
  const name = `${label}${each === undefined ? optionalMark(onAbort) : `*${optionalMark(onTimeout)}`}`;
  const note = noteOver(rolesInCall(step, roles), `${name} = ${callText(step)}`);
  if (each === undefined) return [note];
  return [
    `par ${escaped(`for each of ${each} ${quorumNote({ atLeast })}`)}`,
    ...nested([note]),
    "end",
  ];
}

function callText({ callee, roles }: CallLike): string {
  const parts = Object.entries(roles).map(([theirs, ours]) => `${theirs} = ${ours}`);
  return `${callee.name}(${parts.join(", ")})`;
}

function optionalMark(absent: "absent" | undefined): string {
  return absent === undefined ? "" : "?";
}

function pinsNote({ pins }: { readonly pins?: string }): string {
  return pins === undefined ? "" : ` (which of ${pins} count)`;
}

function failoverNote({ failover }: { readonly failover?: true }): string {
  return failover === undefined ? "" : " (a majority decides whether it counts)";
}

function onlyNote({ only }: { readonly only?: unknown }): string {
  return only === undefined ? "" : " (from one member)";
}

function waitText<Code>(step: Wait<Code>): string {
  return `sleep${step.until === undefined ? "" : " until a date"}${unlessVetoed(step)}`;
}

function deadlineNote({
  until,
  interrupts,
}: {
  readonly until?: unknown;
  readonly interrupts?: true;
}): string {
  if (interrupts === true) return " (interrupts)";
  return until === undefined ? "" : " (until a date)";
}

function undoNote({ undo }: { readonly undo?: unknown }): string {
  return undo === undefined ? "" : " (with undo)";
}

function commitNote({ commits }: { readonly commits?: true }): string {
  return commits === undefined ? "" : " (commit point)";
}

function receiverNote<Code>({ by, to, toOnly }: Send<Code>): string {
  if (toOnly !== undefined) return " (to one member)";
  return by === to ? " (to the other members)" : "";
}

function sealedNote(step: { readonly sealed?: true }): string {
  return step.sealed === true ? " (sealed)" : "";
}

function quorumNote({ atLeast }: { readonly atLeast: unknown }): string {
  return atLeast === "all" ? "(all)" : `(at least ${amountText(atLeast)})`;
}

/** Escapes every character of `text` that could be Mermaid syntax. */
export function escaped(text: string): string {
  return text.replaceAll(/[^\w .,*?()|=+-]/gu, (sign) => `#${sign.codePointAt(0) ?? 0};`);
}

/** Mermaid keywords, which cannot be used as a participant's id. */
const reserved = new Set(
  "accdescr acctitle activate actor alt and as autonumber box break create critical deactivate destroy details else end left link links loop note off opt option over par participant properties rect right sequencediagram title wrap".split(
    " ",
  ),
);

/** Returns a role's id in the diagram, with a `_` appended if its name is a keyword. */
function participant(role: string): string {
  return reserved.has(role.toLowerCase()) ? `${role}_` : role;
}

/** Indents `lines` by one level. */
export function nested(lines: readonly string[]): readonly string[] {
  return lines.map((line) => `  ${line}`);
}

function loopTitle({ label, atMost, checkpointEvery }: Rec<unknown>): string {
  const bound =
    atMost === UNTIL_CANCELLED ? "until cancelled" : `up to ${amountText(atMost)} iterations`;
  return `${label}, ${bound}${checkpointEvery === undefined ? "" : `, checkpoint every ${checkpointEvery}`}`;
}
