/**
 * Measures which paths of a protocol the simulated runs have covered. A *path* is a name such as
 * "branch yes of Vote" or "Timeout at Reply". `pathsOf` lists all of them, and `Coverage` records
 * those that one run reaches.
 */
import * as v from "valibot";
import { allNodes, changedBody, isEventWait } from "../../../dsl/projection/script.ts";
import type { Script, ScriptNode } from "../../../dsl/projection/script.ts";
import { isRaceNode } from "../../../dsl/projection/race-node.ts";
import type { SignedEvent } from "../../event/envelope.ts";
import { readRecord } from "../../event/record.ts";
import type { ScriptsByRole } from "../../monitor/local-types.ts";
import type { Notice } from "../../session/observe/notices.ts";
import { isPromise } from "../../task.ts";
import { readCbor } from "../../value/cbor.ts";
import { winnersAt } from "../../interpreter/endless.ts";

type Waiting = Extract<Notice, { readonly kind: "waiting" }>;

/**
 * Lists the paths that a run can cover: every branch, timeout and optional call, and the aborts of
 * the outermost choreography.
 */
export function pathsOf(scripts: ScriptsByRole): readonly string[] {
  const pathsIn = ({ protocol, role, steps }: Script): readonly string[] => {
    const nodes = allNodes(steps);
    // A branch's first wait cannot time out, because the role received that event with the choice.
    const branchOpeners = new Set(
      nodes.flatMap((node) => (isAwaitedChoice(node) ? firstStepsOf(node) : [])),
    );
    // A timeout inside a race's block ends only that block, and not the session.
    const raced = new Set(
      allNodes<ScriptNode>(nodes.filter(isRaceNode)).filter(
        (node) => "from" in node && !("onTimeout" in node),
      ),
    );
    return nodes.flatMap((node) => {
      if (isRaceNode(node))
        return winnersAt(node, role).map((name) =>
          qualifyPath(win(name, node.label), protocol, scripts),
        );
      if (node.instruction === "RunSubProtocol") {
        const isOptional = node.onAbort !== undefined && node.each === undefined;
        const own = isOptional ? [qualifyPath(absence(node.label), protocol, scripts)] : [];
        return [...own, ...pathsIn(node.script)];
      }
      if (node.instruction === "Abort")
        return isCalled(protocol, scripts) ? [] : `aborted: ${node.reason}`;
      return branchOpeners.has(node) || raced.has(node)
        ? []
        : pathsAt(node).map((path) => qualifyPath(path, protocol, scripts));
    });
  };
  return [...new Set(Object.values(scripts).flatMap(pathsIn))];
}

/** Returns the paths of one choice or wait. */
function pathsAt(node: ScriptNode): readonly string[] {
  if (isAwaitedChoice(node)) return [timeout(node.label)];
  if (node.instruction === "Branch")
    return Object.keys(node.branches).map((name) => branch(name, node.label));
  if (!isEventWait(node)) return [];
  return [node.onTimeout === undefined ? timeout(node.label) : absence(node.label)];
}

const timeout = (step: string): string => `Timeout at ${step}`;
const win = (name: string, race: string): string => `winner ${name} of ${race}`;
/** Names the path on which a role continues without an optional message or call. */
const absence = (step: string): string => `absent at ${step}`;
const branch = (name: string, choice: string): string => `branch ${name} of ${choice}`;

/** Adds the protocol's name to a path that lies inside a called choreography. */
function qualifyPath(path: string, protocol: string, scripts: ScriptsByRole): string {
  return isCalled(protocol, scripts) ? `${path} in ${protocol}` : path;
}

/** Checks whether the protocol is one that the scripts call, rather than their own. */
export function isCalled(protocol: string, scripts: ScriptsByRole): boolean {
  return Object.values(scripts).every((script) => script.protocol !== protocol);
}

/** A choice as a role sees it that does not decide, but waits for the deciding role's message. */
type AwaitedChoice = Extract<ScriptNode, { readonly instruction: "Branch"; readonly from: string }>;

function isAwaitedChoice(node: ScriptNode): node is AwaitedChoice {
  return node.instruction === "Branch" && node.from !== undefined;
}

function firstStepsOf({ branches }: AwaitedChoice): readonly ScriptNode[] {
  return Object.values(branches).flatMap(([first]) => first ?? []);
}

/** Records the branches and timeouts of one run, named as by {@link pathsOf}. */
export class Coverage {
  readonly reached = new Set<string>();
  readonly #scripts: ScriptsByRole;
  /** The open waits, by role and step. */
  readonly #waits = new Map<string, Waiting>();
  /** The calls that have just failed, by the caller's session and device. */
  readonly #failed = new Map<
    string,
    readonly { readonly label: string; readonly reason: string }[]
  >();
  readonly #openingOf: (notice: Notice) => SignedEvent | undefined;

  /**
   * Starts measuring one run's coverage, with no path of the protocol reached.
   * @param openingOf finds the event that opened a notice's session
   */
  constructor(scripts: ScriptsByRole, openingOf: (notice: Notice) => SignedEvent | undefined) {
    this.#scripts = scripts;
    this.#openingOf = openingOf;
  }

  /** Wraps the script so that the branch chosen by each `decide` is recorded. */
  watch(script: Script): Script {
    if (!hasDecide(script)) return script;
    const watched = (node: ScriptNode): ScriptNode => {
      if (node.instruction === "RunSubProtocol")
        return { ...node, script: this.watch(node.script) };
      if (node.instruction !== "Branch" || node.decide === undefined) return node;
      const note = (name: string): void => this.#add(branch(name, node.label), script.protocol);
      const decide: typeof node.decide = (context) => {
        const answer = node.decide(context);
        // Observe the promise without chaining it, so that the role's timing is unchanged.
        if (isPromise(answer)) void answer.then(note, () => undefined);
        else note(answer);
        return answer;
      };
      // Copy the action's own properties, such as the mark that it was passed in `actions`.
      return { ...node, decide: Object.assign(decide, node.decide) };
    };
    return { ...script, steps: changedBody(script.steps, (body) => body.map(watched)) };
  }

  /** Records the race winner, timeout or absent message that a role's notice shows. */
  take(notice: Notice): void {
    this.#followCalls(notice);
    const { session, device, role, step, protocol, epoch } = notice;
    const key = `${session} ${device} ${role} ${step}`;
    if (notice.kind === "waiting") this.#waits.set(key, notice);
    if (notice.kind !== "received" && notice.kind !== "aborted") return;
    if ("winner" in notice) this.#add(win(notice.winner, step), protocol);
    const wait = this.#waits.get(key);
    this.#waits.delete(key);
    if (wait === undefined) return;
    // A wait that ends with too few senders shows an absence. An abort at or after its deadline
    // shows a timeout.
    if (notice.kind === "received" ? notice.from.length < wait.need : epoch >= wait.deadline)
      this.#add(notice.kind === "received" ? absence(step) : timeout(step), protocol);
  }

  /**
   * Records an optional call as absent if its callee aborted and the caller continued. The callee's
   * abort is kept in `#failed` until the caller's next notice shows whether it did.
   */
  #followCalls(notice: Notice): void {
    if (notice.kind === "blamed") return;
    const key = `${notice.session} ${notice.device}`;
    for (const { label, reason } of this.#failed.get(key) ?? []) {
      // An abort of the caller normally means that it failed with its callee. But an `abort` step
      // with another reason shows that it continued.
      if (notice.kind !== "aborted" || (notice.step === "abort" && notice.reason !== reason))
        this.#add(absence(label), notice.protocol);
    }
    this.#failed.delete(key);
    if (notice.kind !== "aborted") return;
    const call = callOpenedBy(this.#openingOf(notice));
    if (call === undefined) return;
    const caller = `${call.parent} ${notice.device}`;
    const failure = { label: call.label, reason: notice.reason };
    this.#failed.set(caller, [...(this.#failed.get(caller) ?? []), failure]);
  }

  #add(path: string, protocol: string): void {
    this.reached.add(qualifyPath(path, protocol, this.#scripts));
  }
}

const callShape = v.object({ parent: v.string(), label: v.string() });

/** Returns the caller's session id and the call's label, if the event opened a nested call. */
function callOpenedBy(
  opening: SignedEvent | undefined,
): v.InferOutput<typeof callShape> | undefined {
  const record = opening && readRecord(opening);
  if (record?.kind !== "opened") return undefined;
  const { bytes } = record.origin;
  const reading = readCbor(bytes, { maxBytes: bytes.length, maxDepth: 32 });
  return reading.ok && v.is(callShape, reading.value) ? reading.value : undefined;
}

function hasDecide({ steps }: Script): boolean {
  return allNodes(steps).some((node) =>
    node.instruction === "RunSubProtocol"
      ? hasDecide(node.script)
      : node.instruction === "Branch" && node.decide !== undefined,
  );
}
