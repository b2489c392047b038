/** What must hold of every run, whatever befell its devices. */
import { isError } from "../../../dsl/support/built-ins.ts";
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { Blame } from "../../../dsl/errors/errors.ts";
import { allNodes, isEventWait } from "../../../dsl/projection/script.ts";
import type { EventWait } from "../../../dsl/projection/script.ts";
import { toHex } from "../../crypto/hash.ts";
import type { SignedEvent } from "../../event/envelope.ts";
import { printable } from "../../event/show.ts";
import { canonicalText } from "../../value/canonical.ts";
import { secretsIn } from "../../value/secret.ts";
import { isPartial } from "../../interpreter/wait-rule.ts";
import type { SimulatedDevice } from "../world/device.ts";
import type { Waiter } from "../world/role.ts";
import type { End, Trial } from "../trial.ts";

/** A run that is over, as its judges see it. */
export interface Run {
  readonly trial: Trial;
  readonly ends: readonly End[];
  /** Devices that were honest, and those of them that were well in the end. */
  readonly honest: ReadonlySet<string>;
  readonly healthy: readonly SimulatedDevice[];
  /** Roles of healthy devices that would never have ended. */
  readonly stuck: readonly Waiter[];
  /** Whom honest devices blamed. */
  readonly blames: readonly (Blame & { readonly by: string })[];
  /** All events of all sessions. */
  readonly events: readonly SignedEvent[];
  /** What two quorums of one collect do not give alike. */
  readonly quorums: readonly string[];
  /** Actions that answered differently after a restart, and could not be journalled. */
  readonly replays?: readonly string[];
  /** Steps that were undone after a commit point. */
  readonly revoked?: readonly string[];
  /** What nobody but the device may see. */
  readonly secrets: readonly { readonly device: string; readonly bytes: Uint8Array }[];
}

/** Sentences that say what is wrong; none where the property holds. */
type Property = (run: Run) => readonly string[];

/** Errors of the protocol's own code, and of what the trial gives it. */
const ownFailures: ReadonlySet<string> = new Set(["ActionFailed", "InvalidInput", "InvalidState"]);

export const properties = Object.freeze({
  /** All honest devices that return, return the same, and so with all values that they agree on. */
  agreement: ({ ends, honest, trial }) => {
    const own = ends.filter(({ device, error }) => honest.has(device) && error === undefined);
    // To return nothing where others return something is another result, too.
    const results = own
      .filter(({ role }) => namesResult(trial, role))
      .map(({ device, result }) => ({ device, value: result ?? null }));
    const values = [...agreedIn(trial)].map((label) => ({
      what: `value of ${label}`,
      all: own.map(({ device, facts }) => ({ device, value: valueIn(facts, label) })),
    }));
    const found = [{ what: "result", all: results }, ...values].flatMap(({ what, all }) =>
      differing(what, all),
    );
    // A Byzantine device can cause this error, as it can abort.
    const caught = ends.every(({ device }) => honest.has(device))
      ? ends.find(({ error }) => error?.code === "Disagreement")?.error
      : undefined;
    return caught === undefined ? found : [...found, caught.what];
  },

  /** After a restart, each action's answer comes from the journal or is the same again. */
  replay: ({ replays = [] }) => replays,

  /** No step before a commit point is undone. */
  finality: ({ revoked = [] }) => revoked,

  /** Every quorum gives the same, on one device too. */
  quorums: ({ quorums }) => quorums,

  /** Replicas that hear each other hold the same. */
  convergence: ({ healthy }) => {
    const replicas = healthy.flatMap(({ id, ledgers }) =>
      [...ledgers].map(([name, ledger]) => ({ id, name, digest: toHex(ledger.shared().digest()) })),
    );
    return replicas.flatMap((replica) => {
      const first = replicas.find(({ name }) => name === replica.name) ?? replica;
      return first.digest === replica.digest
        ? []
        : `the ledgers of ${first.id} and ${replica.id} differ although they are connected`;
    });
  },

  /** To be slow, silent or without power is no fault. */
  blame: ({ blames, honest }) =>
    blames
      .filter(({ device }) => honest.has(device))
      .map(({ by, device, reason }) => `${by} blames ${device}, which was honest, for ${reason}`),

  /** What is secret stands in no event, and in no error. */
  secrecy: ({ secrets, events, ends }) => {
    const texts = [
      ...events.map(({ author, step, bytes }) => ({
        place: `the ${step} event of ${author}`,
        text: toHex(bytes),
      })),
      ...ends.flatMap(({ device, error }) =>
        error === undefined ? [] : [{ place: `the error of ${device}`, text: error.message }],
      ),
    ];
    return secrets.flatMap(({ device, bytes }) => {
      const secret = toHex(bytes);
      const written = toHex(new TextEncoder().encode(secret));
      const found = texts.find(({ text }) => text.includes(secret) || text.includes(written));
      return found === undefined ? [] : [`a secret of ${device} appears in ${found.place}`];
    });
  },

  /** Each role of a healthy device ends. */
  progress: ({ stuck }) =>
    stuck.map(
      ({ device, role, step, from, have, need, since }) =>
        `${device}, as ${role}, waits for ${step} since epoch ${since}: ${have} of ${need} received, ` +
        `missing: ${from.join(", ")}`,
    ),

  /** A role gives up for a reason of the protocol, and not since its code failed, or lacks what it needs. */
  reasons: ({ ends, honest }) =>
    ends.flatMap(({ device, error }) =>
      honest.has(device) && error !== undefined && ownFailures.has(error.code)
        ? [`${device} failed: ${withCause(error).replace(/\.$/, "")}`]
        : [],
    ),

  /** The property of the trial's own author. */
  holds: ({ trial, ends, honest, events }) => {
    const wrong = trial.holds?.(
      ends.filter(({ device }) => honest.has(device)),
      events.filter(({ author }) => honest.has(author)),
    );
    return wrong === undefined ? [] : [wrong];
  },
} satisfies Readonly<Record<string, Property>>);

/** The error's message and what the user's code threw, on one line that is safe for a terminal. */
function withCause(error: ProtocolError): string {
  let { cause } = error;
  while (cause instanceof ProtocolError) ({ cause } = cause);
  const text = cause === undefined ? error.message : `${error.message} Cause: ${thrownText(cause)}`;
  return printable(text.replaceAll(/\s+/g, " "));
}

function thrownText(thrown: unknown): string {
  if (typeof thrown !== "object" || thrown === null) return String(thrown);
  if (isError(thrown)) return `${thrown.name}: ${thrown.message}`;
  return "message" in thrown && typeof thrown.message === "string"
    ? thrown.message
    : "an object that is not an Error";
}

export function namesResult({ scripts }: Trial, role: string): boolean {
  return allNodes(scripts[role]?.steps ?? []).some(
    ({ instruction, label }) => instruction === "Return" && label !== undefined,
  );
}

interface Held {
  readonly device: string;
  readonly value: unknown;
}

/** Says which two devices have another value; nothing where all that have one have the same. */
export function differing(what: string, all: readonly Held[]): readonly string[] {
  const [first, ...others] = all.filter(({ value }) => value !== undefined);
  if (first === undefined) return [];
  const text = canonicalText(first.value);
  const other = others.find(({ value }) => canonicalText(value) !== text);
  if (other === undefined) return [];
  return [
    `${first.device} and ${other.device} differ in their ${what}: ${brief(first.value)}, and ${brief(other.value)}`,
  ];
}

const MOST_SHOWN = 80;

function brief(value: unknown): string {
  if (secretsIn(value).size > 0) return "a value with a secret";
  const text = canonicalText(value);
  return text.length > MOST_SHOWN ? `${text.slice(0, MOST_SHOWN)}…` : text;
}

function valueIn(facts: End["facts"], label: string): unknown {
  return facts === undefined ? undefined : facts[label];
}

/** Labels of the values that all devices take to be the same: of one author, of all, or of everyone. */
function agreedIn({ scripts }: Trial): ReadonlySet<string> {
  const nodes = Object.values(scripts).flatMap(({ steps }) => allNodes(steps));
  const waits = nodes.filter(isEventWait);
  const views = new Set(waits.filter(isView).map(({ label }) => label));
  const common = nodes.filter((node) => node.instruction === "Compute" && node.given !== undefined);
  const labels = [...waits, ...common].flatMap(({ label }) => label ?? []);
  return new Set(labels.filter((label) => !views.has(label)));
}

/** Whether devices may go on from different values of it. */
function isView(wait: EventWait): boolean {
  return isPartial(wait) || wait.sealed === true || wait.addressed === true;
}
