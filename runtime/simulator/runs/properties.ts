/**
 * The safety and liveness properties that every simulated run must satisfy, whatever its faults.
 */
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

/** The observations of a finished run, on which the properties are checked. */
export interface Run {
  readonly trial: Trial;
  /** The outcome of each role that ended: its result or its error. */
  readonly ends: readonly End[];
  /** The ids of the devices that were not Byzantine. */
  readonly honest: ReadonlySet<string>;
  /** The honest devices that had no permanent fault. */
  readonly healthy: readonly SimulatedDevice[];
  /** Roles of healthy devices that would never have ended. */
  readonly stuck: readonly Waiter[];
  /** The accusations that honest devices made. */
  readonly blames: readonly (Blame & { readonly by: string })[];
  /** All events of all sessions. */
  readonly events: readonly SignedEvent[];
  /** Messages about values that differ depending on which quorum of a `collect` is combined. */
  readonly quorums: readonly string[];
  /** Actions that answered differently after a restart, and could not be journalled. */
  readonly replays?: readonly string[];
  /** Steps that were undone after a commit point, a message that should have made them final. */
  readonly revoked?: readonly string[];
  /** Each device's secrets, which must not appear in events or errors. */
  readonly secrets: readonly { readonly device: string; readonly bytes: Uint8Array }[];
}

/** Returns one message for each violation, or none if the property holds. */
type Property = (run: Run) => readonly string[];

/**
 * Error codes that indicate a bug in the protocol's own code, or in the trial's params and inputs.
 */
const ownBugCodes: ReadonlySet<string> = new Set(["ActionFailed", "InvalidInput", "InvalidState"]);

export const properties = Object.freeze({
  /**
   * All honest devices that return have the same result, and the same value for each agreed step.
   */
  agreement: ({ ends, honest, trial }) => {
    const returned = ends.filter(({ device, error }) => honest.has(device) && error === undefined);
    // A missing result counts as different from a present one.
    const results = returned
      .filter(({ role }) => namesResult(trial, role))
      .map(({ device, result }) => ({ device, value: result ?? null }));
    const values = [...agreedLabelsIn(trial)].map((label) => ({
      what: `value of ${label}`,
      all: returned.map(({ device, facts }) => ({ device, value: valueIn(facts, label) })),
    }));
    const found = [{ what: "result", all: results }, ...values].flatMap(({ what, all }) =>
      differing(what, all),
    );
    // `Disagreement` is a violation only if all devices are honest, because a Byzantine device can
    // provoke it.
    const disagreementError = ends.every(({ device }) => honest.has(device))
      ? ends.find(({ error }) => error?.code === "Disagreement")?.error
      : undefined;
    return disagreementError === undefined ? found : [...found, disagreementError.what];
  },

  /** After a restart, each action's answer comes from the journal or is the same again. */
  replay: ({ replays = [] }) => replays,

  /** No step before a commit point is undone. */
  finality: ({ revoked = [] }) => revoked,

  /** Combining any quorum of a `collect` gives the same value. */
  quorums: ({ quorums }) => quorums,

  /** The replicas of connected, healthy devices hold the same events. */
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

  /** No honest device is blamed, even if it was slow, silent or crashed. */
  blame: ({ blames, honest }) =>
    blames
      .filter(({ device }) => honest.has(device))
      .map(({ by, device, reason }) => `${by} blames ${device}, which was honest, for ${reason}`),

  /** No secret appears in an event or an error message. */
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
      // Also look for the secret as hexadecimal text inside an event's bytes.
      const asHexText = toHex(new TextEncoder().encode(secret));
      const found = texts.find(({ text }) => text.includes(secret) || text.includes(asHexText));
      return found === undefined ? [] : [`a secret of ${device} appears in ${found.place}`];
    });
  },

  /** Every role of a healthy device ends. */
  progress: ({ stuck }) =>
    stuck.map(
      ({ device, role, step, from, have, need, since }) =>
        `${device}, as ${role}, waits for ${step} since epoch ${since}: ${have} of ${need} received, ` +
        `missing: ${from.join(", ")}`,
    ),

  /** An honest role never aborts because its own code failed or its inputs were invalid. */
  reasons: ({ ends, honest }) =>
    ends.flatMap(({ device, error }) =>
      honest.has(device) && error !== undefined && ownBugCodes.has(error.code)
        ? [`${device} failed: ${withCause(error).replace(/\.$/, "")}`]
        : [],
    ),

  /** The trial's own `holds` check passes. */
  holds: ({ trial, ends, honest, events }) => {
    const wrong = trial.holds?.(
      ends.filter(({ device }) => honest.has(device)),
      events.filter(({ author }) => honest.has(author)),
    );
    return wrong === undefined ? [] : [wrong];
  },
} satisfies Readonly<Record<string, Property>>);

/** Formats the error's message and its root cause on one line that is safe for a terminal. */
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

/** Checks whether the role's script returns a named value that all devices must agree on. */
export function namesResult({ scripts }: Trial, role: string): boolean {
  return allNodes(scripts[role]?.steps ?? []).some(
    (node) =>
      node.instruction === "Return" && node.label !== undefined && node.owners === undefined,
  );
}

interface DeviceValue {
  readonly device: string;
  readonly value: unknown;
}

/**
 * Returns a message that names two devices with different values, or none if all defined values are
 * equal.
 */
export function differing(what: string, all: readonly DeviceValue[]): readonly string[] {
  const [first, ...others] = all.filter(({ value }) => value !== undefined);
  if (first === undefined) return [];
  const text = canonicalText(first.value);
  const other = others.find(({ value }) => canonicalText(value) !== text);
  if (other === undefined) return [];
  return [
    `${first.device} and ${other.device} differ in their ${what}: ${brief(first.value)}, and ${brief(other.value)}`,
  ];
}

const MAX_SHOWN = 80;

function brief(value: unknown): string {
  if (secretsIn(value).size > 0) return "a value with a secret";
  const text = canonicalText(value);
  return text.length > MAX_SHOWN ? `${text.slice(0, MAX_SHOWN)}…` : text;
}

function valueIn(facts: End["facts"], label: string): unknown {
  return facts === undefined ? undefined : facts[label];
}

/**
 * Returns the labels of the values that must be equal on all devices: broadcasts, complete
 * collects, and values that every role computes.
 */
function agreedLabelsIn({ scripts }: Trial): ReadonlySet<string> {
  const nodes = Object.values(scripts).flatMap(({ steps }) => allNodes(steps));
  const waits = nodes.filter(isEventWait);
  const perDeviceLabels = new Set(waits.filter(mayDiffer).map(({ label }) => label));
  // A computation with `given` is a step at `everyone`, which all roles run.
  const common = nodes.filter((node) => node.instruction === "Compute" && node.given !== undefined);
  const labels = [...waits, ...common].flatMap(({ label }) => label ?? []);
  return new Set(labels.filter((label) => !perDeviceLabels.has(label)));
}

/** Checks whether devices may legitimately get different values from this wait. */
function mayDiffer(wait: EventWait): boolean {
  return isPartial(wait) || wait.sealed === true || wait.addressed === true;
}
