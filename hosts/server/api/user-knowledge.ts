/**
 * Says which of a session's steps and users one user may be shown. A user knows the steps that its
 * roles perform or wait for, and the users of the roles that send to them.
 */
import type { ScriptsByRole } from "../../../runtime/monitor/local-types.ts";
import { isEventWrite } from "../../../dsl/projection/script.ts";
import { scriptFacts } from "../../../runtime/interpreter/script-facts.ts";
import { isLabelOf, knownSteps } from "../../../runtime/session/history/known-steps.ts";
import type { KnownStep } from "../../../runtime/session/history/known-steps.ts";
import { versionFor } from "../../../runtime/session/open/versions.ts";
import type { ServiceContext } from "../options/context.ts";
import type { ServedSessions } from "../registry/served-sessions.ts";
import { labelOf, openPrompts } from "../state/inbox.ts";
import { assigneeAt, ownParties } from "../state/manifest.ts";
import type { Manifest, Slot, Wait } from "../state/manifest.ts";
import type { ManifestRow } from "../store/session-row.ts";
import { isPlayedBy } from "./history-users.ts";
import { messagesOfUser } from "./history.ts";
import { readSession } from "./stored-messages.ts";

export class UserKnowledge {
  /** Empty if this process lacks the session's version. The user then knows only its own prompts. */
  readonly scripts: ScriptsByRole;
  readonly #manifest: Manifest;
  /** The hash of the user's id. */
  readonly #owner: string;
  readonly #roles: readonly string[];
  #steps: readonly KnownStep[];

  private constructor(scripts: ScriptsByRole, manifest: Manifest, owner: string) {
    const { start, seats } = (this.#manifest = manifest);
    this.scripts = scripts;
    this.#owner = owner;
    // A client that `service.start` has named has no seat until it connects.
    this.#roles = [
      ...(start?.users ?? []).flatMap((each) => (each.owner === owner ? each.role : [])),
      ...seats.flatMap((seat) => (seat.owner === owner ? seat.roles : [])),
    ];
    this.#steps = Object.values(scripts)
      .filter(({ role }) => this.#roles.includes(role))
      .flatMap(knownSteps);
  }

  static async of(
    { served, time }: ServiceContext,
    sessions: ServedSessions,
    { id, manifest }: Pick<ManifestRow, "id" | "manifest">,
    owner: string,
  ): Promise<UserKnowledge> {
    const { scripts = {} } = versionFor(served, manifest.digest) ?? {};
    const known = new UserKnowledge(scripts, manifest, owner);
    const stored = known.#needsHistory() ? await readSession(sessions, id) : undefined;
    const reading = { scripts, epochMs: time.epochMs };
    const told = new Set(stored && (await messagesOfUser(stored, reading, owner)));
    known.#steps = known.#steps.filter(({ after }) => after.every((step) => told.has(step)));
    return known;
  }

  /** True if the user's roles send or receive every message of the protocol. */
  get hasEveryMessage(): boolean {
    const all = Object.values(this.scripts);
    const own = all.filter(({ role }) => this.#roles.includes(role));
    const labels = new Set(own.flatMap((each) => scriptFacts(each).withCalled).map((n) => n.label));
    const writes = all.flatMap((each) => scriptFacts(each).withCalled).filter(isEventWrite);
    return (
      own.length > 0 &&
      writes.every(({ label }) => labels.has(label) && !this.#isOfOtherMembers(label))
    );
  }

  /**
   * Checks a step's label, without its calls. It must not also be the label of a step in a call that
   * the user does not know. `save` belongs to no role, and follows every step.
   */
  hasLabel(label: string): boolean {
    const calls = new Set(this.#stepsAt(label).map((step) => step.calls));
    const all = Object.values(this.scripts).flatMap(knownSteps);
    const isKnown = all.every((step) => !isLabelOf(step, label) || calls.has(step.calls));
    return label === "save" || (calls.size > 0 && isKnown);
  }

  /** Checks the label of a running or failed action, which does not say whose it is. */
  hasAction(label: string): boolean {
    return this.hasLabel(label) && !this.#isOfOtherMembers(label);
  }

  /**
   * Returns those of the parties whose part in the step the user knows. At a step of its own, that
   * excludes the other members of its family.
   */
  partiesAt(label: string, parties: readonly string[]): readonly string[] {
    const all = [...ownParties(this.#manifest), ...this.#manifest.seats];
    return parties.filter((party) =>
      this.#stepsAt(label).some(({ role, sender }) =>
        sender === undefined
          ? isPlayedBy(this.#manifest, this.#owner, { role, device: party })
          : all.some(({ id, roles }) => id === party && roles.includes(sender)),
      ),
    );
  }

  /** Checks that a prompt is the user's own, or is for a message to one of its roles. */
  hasSlot(slot: Slot): boolean {
    if (assigneeAt(this.#manifest, slot)?.owner === this.#owner) return true;
    const label = labelOf(slot);
    return this.#stepsAt(label).some(
      ({ calls, sender }) => sender === slot.role && calls + label === slot.step,
    );
  }

  hasRole(role: string): boolean {
    return this.#roles.includes(role) || this.#steps.some(({ sender }) => sender === role);
  }

  /** Checks whether the user may learn who plays these roles. */
  hasUser(owner: string | undefined, roles: readonly string[]): boolean {
    return owner === this.#owner || this.#steps.some(({ sender = "" }) => roles.includes(sender));
  }

  /** Checks whether this role is the one that a known step or prompt waits for. */
  isAuthor(role: string, step: string): boolean {
    const isAsked = openPrompts(this.#manifest).some(
      (prompt) => prompt.step === step && prompt.role === role && this.hasSlot(prompt),
    );
    return isAsked || this.#stepsAt(step).some((each) => (each.sender ?? each.role) === role);
  }

  /** Returns the part of some role's wait that the user knows. */
  waitAs(wait: Wait): Wait | undefined {
    const from = this.partiesAt(wait.step, wait.from);
    const isKnown = this.hasLabel(wait.step) && (wait.from.length === 0 || from.length > 0);
    return isKnown ? { ...wait, from } : undefined;
  }

  /** Checks whether other members of the user's family perform the step too, unseen by the user. */
  #isOfOtherMembers(label: string): boolean {
    const { start, seats } = this.#manifest;
    const players = [
      ...(start?.users ?? []).map((each) => ({ ...each, roles: [each.role] })),
      ...seats,
    ];
    const steps = this.#stepsAt(label);
    return (
      steps.every(({ sender }) => sender === undefined) &&
      steps.some(({ role }) =>
        players.some(({ owner, roles }) => owner !== this.#owner && roles.includes(role)),
      )
    );
  }

  #stepsAt(label: string): readonly KnownStep[] {
    return this.#steps.filter((step) => isLabelOf(step, label));
  }

  /**
   * Checks whether the entry depends on which branches the user was told of. Only then is the
   * session's log read.
   */
  #needsHistory(): boolean {
    const manifest = this.#manifest;
    const { waits = [], running = [], seats, stall, error } = manifest;
    const named = [...waits, ...running, ...seats.map(({ wait }) => wait), stall, error];
    const labels = [...openPrompts(manifest).map(labelOf), ...named.flatMap((n) => n?.step ?? [])];
    const senders = new Set(
      this.#steps.flatMap(({ after, sender }) => (after.length > 0 ? [] : sender)),
    );
    return this.#steps.some(
      (step) =>
        step.after.length > 0 &&
        (labels.some((label) => isLabelOf(step, label)) ||
          (step.sender !== undefined && !senders.has(step.sender))),
    );
  }
}
