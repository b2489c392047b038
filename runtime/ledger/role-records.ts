/**
 * Reads the records with which a device ends its role in a session. A confirmation says that the
 * script has run to its end and waits for the other roles to confirm, a completion that the role
 * has succeeded, and an abort that it has failed.
 * A role can have both an abort and a completion: after a restart it may replay, find all its
 * messages, and complete. The completion then wins (`status`), except in decisions on side effects
 * (`unopposedCompletion`), because a peer may already have undone a step on seeing the abort.
 * A record can arrive before the events that its author had seen. That is enough to stop waiting
 * for the author (`recordsIn`), but not to conclude what the author has sent or received
 * (`causalRecords`).
 */
import type { SignedEvent } from "../event/envelope.ts";
import { abortedStep, completedStep, confirmedStep } from "../event/record.ts";
import { rolesPlayedBy } from "../event/session.ts";
import type { Session } from "../event/session.ts";
import type { Ledger } from "./ledger.ts";

type Events = Pick<Ledger, "events">;

interface SessionView {
  readonly ledger: Events;
  readonly session: { readonly id: string };
}

interface CausalView extends SessionView {
  readonly past: { isComplete(event: SignedEvent): boolean };
}

interface OwnView extends SessionView {
  readonly script: { readonly role: string };
  readonly device: { readonly id: string };
}

/** Picks the version of a record that counts, if any. Only a Byzantine device writes more than one. */
type Choose = (versions: readonly SignedEvent[]) => SignedEvent | undefined;

export interface RoleRecords {
  endOf(role: string, device: string): RoleEnd;
}

/** Reads the roles' end records. By default, a record counts as soon as the ledger has it. */
export function recordsIn(
  ledger: Events,
  session: string,
  choose: Choose = ([first]) => first,
): RoleRecords {
  return {
    endOf: (role, device) =>
      new RoleEnd((stepOf) =>
        choose(ledger.events({ session, step: stepOf(role), authors: [device] })),
      ),
  };
}

/** Returns the device's roles in the session that have not recorded their end. */
export function unendedRoles(
  ledger: Ledger,
  { id, participants }: Pick<Session, "id" | "participants">,
  device: string,
): readonly string[] {
  const records = recordsIn(ledger, id);
  return rolesPlayedBy(participants, device).filter(
    (role) => !records.endOf(role, device).hasEnded,
  );
}

/** Reads the roles' end records, counting each only once the ledger also has its causal past. */
export function causalRecords({ ledger, session, past }: CausalView): RoleRecords {
  return recordsIn(ledger, session.id, (versions) =>
    versions.find((event) => past.isComplete(event)),
  );
}

/** Returns the end records of the role that this device is playing. */
export function ownEnd({ ledger, session, script, device }: OwnView): RoleEnd {
  return recordsIn(ledger, session.id).endOf(script.role, device.id);
}

type Read = (stepOf: (role: string) => string) => SignedEvent | undefined;

/**
 * The records with which one device ends a role: its confirmation, completion or abort. Each
 * property reads the ledger as it is now.
 */
export class RoleEnd {
  readonly #read: Read;

  constructor(read: Read) {
    this.#read = read;
  }

  get confirmation(): SignedEvent | undefined {
    return this.#read(confirmedStep);
  }

  get completion(): SignedEvent | undefined {
    return this.#read(completedStep);
  }

  /** The abort record, even if a completion has followed it. */
  get abort(): SignedEvent | undefined {
    return this.#read(abortedStep);
  }

  /**
   * The completion of a role that has never aborted. In a session among peers, only such a
   * completion makes side effects final.
   */
  get unopposedCompletion(): SignedEvent | undefined {
    return this.abort === undefined ? this.completion : undefined;
  }

  /**
   * The role's status. A role that has only confirmed is still open, because it can still abort.
   */
  get status(): "open" | "completed" | "aborted" {
    if (this.isCompleted) return "completed";
    return this.abort === undefined ? "open" : "aborted";
  }

  get isCompleted(): boolean {
    return this.completion !== undefined;
  }

  get hasEnded(): boolean {
    return this.status !== "open";
  }

  /** Whether the role's script has run to its end, whatever the outcome. */
  get hasReturned(): boolean {
    return (this.confirmation ?? this.completion) !== undefined;
  }

  /** The record that shows that the role takes no further step. Its causal past has every message that the role has used. */
  get afterLastStep(): SignedEvent | undefined {
    return this.confirmation ?? this.completion ?? this.abort;
  }
}
