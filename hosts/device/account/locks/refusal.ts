/** Finds out from the ledger why a lock was not granted. */
import type { ProtocolError } from "../../../../dsl/index.ts";
import { ShowGrant } from "../../../../protocols/index.ts";
import type { LockParams } from "../../../../protocols/index.ts";
import { grantsBy, isVoid, latestGrant } from "../../../../protocols/locking/rules.ts";
import type { Grant } from "../../../../protocols/locking/rules.ts";
import type { Call } from "../calls.ts";
import { voterIds } from "../calls.ts";
import type { AccountContext } from "../context.ts";
import { unanswered } from "../helpers.ts";
import { silentVoters } from "../voting.ts";

/** Smaller differences between event times may be network delay. */
const NOTABLE_SKEW = 10;

export function lockRefusal(
  context: AccountContext,
  call: Call,
  session: string,
  { operation, quorum }: LockParams,
): ProtocolError {
  const { ledger, time, device } = context;
  const isLive = (grant: Grant): boolean =>
    grant.session !== session && time.epoch() < grant.from + grant.lease && !isVoid(ledger, grant);
  const busy = ({ holder, from, lease }: Grant, state: string): ProtocolError => {
    const todo = `Try again when ${holder} has released it, or in ${from + lease - time.epoch()} epochs`;
    return call.aborted("Conflict", `${state} ${holder}`, todo);
  };
  const latest = latestGrant(ledger, operation);
  if (latest !== undefined && isLive(latest)) return busy(latest, "is held by");
  const voters = [ledger.state.session(session)?.participants["voter"] ?? []].flat();
  const answers = ledger.events({ session, type: ShowGrant.name });
  const absent = silentVoters(context, session, ShowGrant.name);
  const rival = voterIds(context)
    .flatMap((id) => grantsBy(ledger, operation, id))
    .find(isLive);
  if (rival !== undefined) return busy(rival, "is reserved by an unfinished request of");
  const refusing = voters.filter(
    (id) =>
      !absent.includes(id) &&
      !grantsBy(ledger, operation, id).some((grant) => grant.session === session),
  );
  const own = answers.findLast(({ author }) => author === device.id);
  for (const { author, iteration, epoch } of answers) {
    const ahead = iteration === own?.iteration ? own.epoch - epoch : 0;
    if (Math.abs(ahead) <= NOTABLE_SKEW || !refusing.includes(author)) continue;
    const what = `was refused: this device's clock is ${Math.abs(ahead)} epochs ${ahead > 0 ? "ahead of" : "behind"} the clock of ${author}`;
    return call.aborted("ClockSkew", what, "Correct the clocks and try again");
  }
  if (refusing.length === 0 && absent.length > 0)
    return unanswered(context, call, "Aborted", absent, quorum);
  // A vote on a change erases the voter's key for the current constitution.
  const changing = ledger.events({
    session: ledger.account,
    type: "AdoptConstitution",
    iteration: ledger.state.constitution.height + 1,
  });
  const hasVoted = (id: string): boolean => changing.some(({ author }) => author === id);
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
