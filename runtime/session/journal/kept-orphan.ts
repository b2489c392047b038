/**
 * The stored form of an orphan that no `onOrphan` has taken. It holds only what the handler gets,
 * so the role's journal and secrets need not outlive the session.
 */
import * as v from "valibot";
import { present } from "../../../dsl/support/defined-fields.ts";
import type { Session } from "../../event/session.ts";
import { isPlainObject } from "../../value/plain.ts";
import type { SecretFields } from "../../value/secret-fields.ts";
import { restore, snapshotOf } from "../../value/snapshot.ts";
import { plainFields } from "./answers.ts";
import { errorText } from "./cause.ts";
import { secretsOf, withSecrets } from "./orphan.ts";
import type { ActionEnd, Orphan } from "./orphan.ts";

/** An orphan without its session, which a server reads from the ledger. */
export type BareOrphan = ActionEnd & Omit<Orphan, "session" | "status">;

/** The fields that identify an orphan to an operator. They hold no value of the session. */
export type OrphanSummary = Pick<Orphan, "role" | "step" | "idempotencyKey" | "status">;

export interface KeptOrphan extends OrphanSummary {
  readonly once: boolean;
  /** The serialized answer, or the text of the error. */
  readonly value?: string | undefined;
  readonly secrets?: SecretFields | undefined;
}

/** A kept orphan that outlives its session's ledger. */
export interface StandaloneOrphan extends KeptOrphan {
  /** The serialized `session`, and the fields that the host adds for its handler. */
  readonly about: string;
}

export const keptOrphanShape: v.GenericSchema<KeptOrphan> = v.object({
  role: v.string(),
  step: v.string(),
  idempotencyKey: v.string(),
  status: v.picklist(["answered", "threw", "unknown"]),
  once: v.boolean(),
  value: v.optional(v.string()),
  secrets: v.optional(v.array(v.array(v.string()))),
});

export const standaloneOrphanShape: v.GenericSchema<StandaloneOrphan> = v.intersect([
  keptOrphanShape,
  v.object({ about: v.string() }),
]);

const aboutShape = v.looseObject({ session: v.custom<Session>(isPlainObject) });

export function summaryOf({ role, step, idempotencyKey, status }: OrphanSummary): OrphanSummary {
  return { role, step, idempotencyKey, status };
}

export function keptForm(orphan: BareOrphan): KeptOrphan {
  const { once } = orphan;
  return {
    ...summaryOf(orphan),
    once,
    ...present({ value: valueOf(orphan), secrets: secretsOf(orphan) }),
  };
}

/** @param more the fields that the host adds for its handler */
export function standaloneForm(orphan: Orphan, more: object = {}): StandaloneOrphan {
  const session = restore(serialized(orphan.session));
  return { ...keptForm(orphan), about: serialized({ ...more, session }) };
}

export function fromKept(kept: KeptOrphan): BareOrphan {
  const { role, step, idempotencyKey, once, secrets } = kept;
  return withSecrets({ role, step, idempotencyKey, once, resumes: false, ...endOf(kept) }, secrets);
}

export function fromStandalone(kept: StandaloneOrphan): Orphan {
  return { ...fromKept(kept), ...v.parse(aboutShape, restore(kept.about)) };
}

function valueOf(end: ActionEnd): string | undefined {
  if (end.status === "answered") return serialized(end.answer);
  return end.status === "threw" ? errorText(end.error) : undefined;
}

function endOf({ status, value }: KeptOrphan): ActionEnd {
  if (status === "answered") return { status, answer: restore(value ?? "null") };
  return status === "threw" ? { status, error: new Error(value) } : { status };
}

/** Serializes a value, or as much of it as is plain data. */
function serialized(value: unknown): string {
  const whole = snapshotOf(value);
  return typeof whole === "string" ? whole : (plainFields(value) ?? "null");
}
