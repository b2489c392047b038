/**
 * Tracks the side effects that causally precede the next step of a thread: one sequence of a role's
 * steps. Each parallel block has its own thread. Every message carries this vector clock, so that a
 * commit point (a message with `commits`) shows which effects it makes final, that is, never to be
 * undone. The clock travels in a separate ledger record, written just before the message.
 *
 * For example, a bank charges a card and sends `Paid` to a shop, which then sends `Invoice` with
 * `commits`. The shop merges the clock of `Paid` into its own, so that of `Invoice` has the charge.
 */
import { ProtocolError } from "../../../dsl/errors/errors.ts";
import type { ErrorPlace } from "../../../dsl/errors/errors.ts";
import { labelOf } from "../../event/addressed.ts";
import { FINAL_STEP, clockStep } from "../../event/commit.ts";
import { SessionComputed } from "../../event/computed.ts";
import type { SignedEvent } from "../../event/envelope.ts";
import { messageLabel } from "../../event/race.ts";
import { membersOf } from "../../event/session.ts";
import { nodeOf } from "../../interpreter/frames.ts";
import type { InstructionResult, InterpreterState } from "../../interpreter/instruction.ts";
import { scriptFacts } from "../../interpreter/script-facts.ts";
import { isPartial } from "../../interpreter/wait-rule.ts";
import { ownEnd } from "../../ledger/role-records.ts";
import { checkBeforeRepeat } from "../../wait/aborts.ts";
import type { Finishing } from "../finish/complete.ts";
import { isServer, isServerAlone } from "../finish/server-rule.ts";
import type { RoleEnv } from "../role/role-env.ts";
import type { Outlet } from "../send/group-write.ts";
import { writeNote } from "../send/tally.ts";
import { clockIn, merged, threadId } from "./commit-clock.ts";
import type { Clock } from "./commit-clock.ts";
import { serverAbort } from "./commit-rule.ts";
import type { Commits } from "./commits.ts";

export interface ThreadPast {
  /**
   * The vector clock of the role's own side effects. It is kept apart from `heard`, so that a
   * peer's clock cannot replace its entries.
   */
  readonly own: Clock;
  /** The merged clocks of the messages that the thread has received. */
  readonly heard: Clock;
  /**
   * For each other role, the side effects of this role that it must have seen. These are the
   * effects before this role's last message that the other role cannot continue without.
   */
  readonly told: Readonly<Record<string, Clock>>;
}

export class Thread {
  past: ThreadPast;
  readonly #commits: Commits;
  readonly #root: RoleEnv;
  readonly #id: string;

  constructor(commits: Commits, root: RoleEnv, id = threadId(root.device.id, root.script.role)) {
    this.#commits = commits;
    this.#root = root;
    this.#id = id;
    this.past = { own: {}, heard: {}, told: {} };
  }

  /**
   * Starts the thread of a parallel block or a call, which inherits this thread's clocks of earlier
   * side effects.
   */
  fork(name: string): Thread {
    const child = new Thread(this.#commits, this.#root, threadId(this.#id, name));
    child.past = this.past;
    return child;
  }

  /** Merges in the side-effect clocks of a thread, such as a parallel block's, that has ended. */
  join({ own, heard, told }: ThreadPast): void {
    const { past } = this;
    const more = Object.entries(told).map(
      ([role, clock]) => [role, merged(past.told[role] ?? {}, clock)] as const,
    );
    this.past = {
      own: merged(past.own, own),
      heard: merged(past.heard, heard),
      told: { ...past.told, ...Object.fromEntries(more) },
    };
  }

  /**
   * Adds a `once` action to the thread's vector clock of side effects, when the role continues with
   * its answer.
   */
  readonly acted = (key: string): void => {
    this.past = { ...this.past, own: merged(this.past.own, this.#commits.stamp(key, this.#id)) };
  };

  /**
   * Returns a writer that records this thread's vector clock of side effects just before a message.
   * Call it before the message's last flush of the journal.
   */
  sending(role: Finishing, label: string, state?: InterpreterState): Outlet["writer"] {
    const commits = "commits" in (nodeOf(state?.frames ?? []) ?? {});
    const { env, writer, abort } = role;
    const { own, heard } = this.past;
    const hashes = { ...heard, ...own };
    this.#commits.publish(own);
    const told = Object.fromEntries(
      waitersFor(env, label).map((name) => [outerName(role, name), own]),
    );
    this.join({ own, heard, told });
    return {
      writeStep: (content) => {
        const { step, iteration } = content;
        const slot = { session: env.session.id, step, iteration, authors: [env.device.id] };
        // Write the clock only before the message itself, and not if an earlier run has already
        // sent that.
        if (messageLabel(step) === label && env.ledger.events(slot).length === 0) {
          if (commits) this.#requireOpen(abort.waitAt(label).place);
          const record = {
            step: clockStep(commits ? "commit" : "past", step),
            event: SessionComputed,
            wire: { hashes },
          };
          if (Object.keys(hashes).length > 0) writer.writeStep({ ...content, ...record });
        }
        return writer.writeStep(content);
      },
    };
  }

  /**
   * Merges in the vector clocks of side effects from the messages with which the role continues.
   * @param isAwaited false for a `check`, which does not wait. A message that it finds may be older
   * than this role's own messages, so `told` does not apply to it
   */
  received(role: Finishing, result: InstructionResult, isAwaited: boolean): void {
    const one = result.kind === "Event" && result.event ? [result.event] : [];
    for (const { hash } of result.kind === "CollectedEvents" ? result.events : one) {
      const message = role.env.ledger.get(hash);
      if (message !== undefined) this.#mergeClock(role, message, isAwaited);
    }
  }

  #mergeClock(role: Finishing, message: SignedEvent, isAwaited: boolean): void {
    const { env } = role;
    const { session, step, iteration, author } = message;
    const [record] = [clockStep("past", step), clockStep("commit", step)].flatMap((each) =>
      env.ledger.events({ session, step: each, iteration, authors: [author] }),
    );
    this.past = { ...this.past, heard: merged(this.past.heard, clockIn(record)) };
    const sender = committerOf(env, labelOf(step));
    if (sender === undefined || !isAwaited) return;
    // The message is a commit point. Make final every effect of this role that its sender had to
    // wait for, whatever the sender's clock says. A Byzantine sender could otherwise omit a payment
    // from its clock, and so have it refunded.
    this.#commits.include(message, this.past.told[outerName(role, sender)] ?? {});
    // Acknowledge a client's commit point, so that the client learns that it has taken effect.
    if (isServer(env) && author !== env.device.id && !this.#isClosed)
      writeNote(role, clockStep("seen", step), iteration);
  }

  /** True once the outermost role has ended, or the server has aborted. */
  get #isClosed(): boolean {
    return ownEnd(this.#root).hasEnded || serverAbort(this.#root) !== undefined;
  }

  /**
   * Refuses a commit point after this role's abort or the server's, because peers undo once they
   * have that. A call or a sibling role may not have noticed the abort yet.
   */
  #requireOpen(where: ErrorPlace): void {
    if (!this.#isClosed) return;
    const what = "the session has ended before its commit point";
    throw new ProtocolError({
      code: "Aborted",
      reason: "Failed",
      what,
      todo: checkBeforeRepeat,
      where,
    });
  }
}

/**
 * Writes the server's final vector clock, which fixes the commit points (messages that make side
 * effects final) that have taken effect. Call it just before a role's abort record.
 */
export function recordFinal({ env, writer, caller }: Finishing, { shared }: Commits): void {
  if (caller === undefined && isServer(env) && !isServerAlone(env))
    writer.writeRecord(FINAL_STEP, SessionComputed, { hashes: shared });
}

/** Returns the single-device roles that cannot continue without the message. */
function waitersFor({ scripts, session }: RoleEnv, label: string): readonly string[] {
  return Object.values(scripts).flatMap(({ role, steps }) => {
    const waits = scriptFacts({ steps }).waits.filter((node) => node.label === label);
    const isSingle = membersOf(session.participants, role).length === 1;
    return isSingle && waits.length > 0 && !waits.some(isPartial) ? role : [];
  });
}

/**
 * Returns the sending role of a step, if the step is a commit point in every branch that has it.
 */
function committerOf({ scripts }: RoleEnv, label: string): string | undefined {
  const writes = Object.values(scripts).flatMap(({ role, steps }) =>
    scriptFacts({ steps }).writes.flatMap((node) =>
      node.label === label ? { role, commits: node.commits } : [],
    ),
  );
  return writes.every(({ commits }) => commits) ? writes[0]?.role : undefined;
}

/**
 * Returns a key for the outermost role that plays this one. The prefix avoids collisions with the
 * properties of `Object.prototype`.
 */
function outerName({ env, caller }: Finishing, name: string): string {
  if (caller === undefined) return `role ${name}`;
  return outerName(caller, env.session.segment ? name : (env.call?.roles[name] ?? name));
}
