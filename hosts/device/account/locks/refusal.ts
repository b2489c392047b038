/**
 * Works out from the ledger why a lock was not granted, and builds the error that says so. A device
 * gets a lock for a limited time (its lease) if enough of the account's devices vote for it. The
 * session in which they vote reports only that it failed, so the cause is inferred from their
 * answers (`ShowGrant` events) and votes. `operation` is the lock's name, and the *constitution* is
 * the account's list of members.
 */
import { ProtocolError } from "../../../../dsl/index.ts";
import { lockParams, takeLockProtocol } from "../../../../protocols/index.ts";
import { ShowGrant } from "../../../../protocols/locking/events.ts";
import type { LockParams } from "../../../../protocols/index.ts";
import { grantsVotedForBy, isVoid, latestGrant } from "../../../../protocols/locking/rules.ts";
import type { Grant } from "../../../../protocols/locking/rules.ts";
import type { Call } from "../calls.ts";
import { voterIds } from "../calls.ts";
import type { AccountContext } from "../context.ts";
import { noQuorumError } from "../helpers.ts";
import { silentVoters } from "../voting.ts";
import { RequestOperationLock, lockRequest } from "../../../../protocols/locking/events.ts";
import { isOver } from "../../../../runtime/account/sessions.ts";
import { openedStep, readRecord } from "../../../../runtime/event/record.ts";
import { recentSessions } from "../../../../runtime/ledger/live.ts";
import { fits } from "../../../../runtime/schema.ts";

/**
 * The largest difference between two events' epochs that is attributed to network delay instead of
 * clock skew.
 */
const NOTABLE_SKEW = 10;
/**
 * The advice includes a restart because a running process follows the system clock forward, but not
 * back.
 */
const CORRECT_CLOCKS = "Correct the clocks, and restart the application where the clock was ahead";

/**
 * Returns the error for a failed lock session, with the first cause that applies: another holder, a
 * competing request, clock skew, silent voters, or an unfinished membership change.
 */
export function lockRefusal(
  context: AccountContext,
  call: Call,
  session: string,
  { operation, quorum }: LockParams,
): ProtocolError {
  const { ledger, time, device } = context;
  const isActiveRival = (grant: Grant): boolean =>
    grant.session !== session && time.epoch() < grant.from + grant.lease && !isVoid(ledger, grant);
  const conflictError = ({ holder, from, lease }: Grant, state: string): ProtocolError => {
    const todo = `Try again when ${holder} has released it, or in ${from + lease - time.epoch()} epochs`;
    return call.aborted("Conflict", `${state} ${holder}`, todo);
  };
  const latest = latestGrant(ledger, operation);
  if (latest !== undefined && isActiveRival(latest)) return conflictError(latest, "is held by");
  const voters = [ledger.state.session(session)?.participants["voter"] ?? []].flat();
  const absent = silentVoters(context, session, ShowGrant.name);
  const rival = voterIds(context)
    .flatMap((id) => grantsVotedForBy(ledger, operation, id))
    .find(isActiveRival);
  if (rival !== undefined) return conflictError(rival, "is reserved by an unfinished request of");
  const refusing = voters.filter(
    (id) =>
      !absent.includes(id) &&
      !grantsVotedForBy(ledger, operation, id).some((grant) => grant.session === session),
  );
  const skew = describeSkew(context, { session, operation, holder: device.id });
  if (skew !== undefined) return call.aborted("ClockSkew", `was refused: ${skew}`, CORRECT_CLOCKS);
  if (refusing.length === 0 && absent.length > 0)
    return noQuorumError(context, call, "Aborted", absent, quorum);
  // A voter that has voted for the next constitution has erased its voting key for the current one,
  // so it cannot grant locks until that change completes.
  const votesForNext = ledger.events({
    session: ledger.account,
    type: "AdoptConstitution",
    iteration: ledger.state.constitution.height + 1,
  });
  const hasVoted = (id: string): boolean => votesForNext.some(({ author }) => author === id);
  if (refusing.some(hasVoted)) {
    const missing = voterIds(context).filter((id) => !hasVoted(id));
    const todo = `Try again when ${missing.join(", ")} can answer`;
    return call.aborted("Conflict", "waits for an unfinished change of the account", todo, missing);
  }
  const what = `did not get ${quorum} votes from ${voters.join(", ")}`;
  const todo =
    "Try again: a competing request or lease has just ended. If it persists, check status() on these devices";
  return call.aborted("Conflict", what, todo, refusing);
}

/**
 * Returns a `ClockSkew` error if the latest finished request for the `resharing` lock failed
 * because the clocks differ.
 * @param holder considers only the requests of this device
 */
export function keyLockSkew(context: AccountContext, holder?: string): ProtocolError | undefined {
  const { ledger, device } = context;
  const operation = "resharing";
  const isResharingLock = (session: string): boolean => {
    const [opened] = ledger.events({ session, step: openedStep }).map(readRecord);
    const params = opened?.kind === "opened" ? opened.session.params : undefined;
    return fits(lockParams, params) && params.operation === operation;
  };
  const last = recentSessions(ledger)
    .filter(
      (state) =>
        state.protocol === takeLockProtocol.name && isOver(state) && isResharingLock(state.id),
    )
    .flatMap(({ id }) => ledger.events({ session: id, type: RequestOperationLock.name }))
    .filter(({ author }) => holder === undefined || author === holder)
    .flatMap(({ session, author, payload }) =>
      fits(lockRequest, payload)
        ? { session, operation, holder: author, token: payload.token }
        : [],
    )
    .toSorted((a, b) => a.token - b.token)
    .at(-1);
  if (last === undefined || ledger.state.session(last.session)?.status !== "Aborted")
    return undefined;
  const skew = describeSkew(context, last);
  if (skew === undefined) return undefined;
  return new ProtocolError({
    code: "Aborted",
    reason: "ClockSkew",
    what: `the lock "${operation}" was refused: ${skew}`,
    todo: CORRECT_CLOCKS,
    where: { device: device.id },
  });
}

/**
 * Describes the skew between the requester's clock and that of a voter that refused the lock, or
 * returns `undefined` if there is no notable skew.
 */
function describeSkew(
  { ledger, device }: AccountContext,
  { session, operation, holder }: Pick<Grant, "session" | "operation" | "holder">,
): string | undefined {
  const answers = ledger.events({ session, type: ShowGrant.name });
  const own = answers.findLast(({ author }) => author === holder);
  for (const { author, iteration, epoch } of answers) {
    const ahead = iteration === own?.iteration ? own.epoch - epoch : 0;
    if (Math.abs(ahead) <= NOTABLE_SKEW) continue;
    if (grantsVotedForBy(ledger, operation, author).some((grant) => grant.session === session))
      continue;
    const clock = holder === device.id ? "this device's clock" : `the clock of ${holder}`;
    return `${clock} is ${Math.abs(ahead)} epochs ${ahead > 0 ? "ahead of" : "behind"} the clock of ${author}`;
  }
  return undefined;
}
