import type { ReactNode } from "react";
import { Problem } from "../ui/Problem.tsx";
import { useTask } from "../ui/use-task.ts";
import { Invite } from "./Invite.tsx";
import { Members } from "./Members.tsx";
import type { AccountProps } from "./Members.tsx";

export function Recovery({ home, status }: AccountProps): ReactNode {
  const enabling = useTask();
  const guardians = status.guardians.map(({ id }) => id);
  const holders = status.escrow;
  // `recoverable` is also true with a kit alone, so count the guardians that are up to date.
  const ready = status.guardians.filter(
    ({ id, behindSince }) => behindSince === undefined && holders?.members.includes(id) === true,
  );
  const isOn = status.recoverable && holders !== undefined && ready.length >= holders.threshold;
  const outOfDate = status.pending.some(({ kind }) => kind === "documents")
    ? "A recovery could miss notes that are not synced yet. Keep Notes open and online, or export them."
    : "Recovery is out of date. Ask your guardians to open Notes.";

  async function enable(): Promise<void> {
    const majority = Math.floor(guardians.length / 2) + 1;
    await home.entrust([], { members: guardians, threshold: majority });
  }

  return (
    <section className="card">
      <h2>Guardians</h2>
      <p>
        Optional: people you trust, who get your notes back if you lose your devices and your kit.
        They receive no notes.
      </p>
      <p className={isOn ? "state good" : holders ? "state warning" : "state"}>
        {isOn
          ? `Recovery is on. It takes ${holders.threshold} of ${holders.members.length}.`
          : holders
            ? outOfDate
            : "Recovery by guardians is off."}
      </p>
      <Members home={home} status={status} kind="guardian" />
      <Problem error={enabling.error} />
      {guardians.some((id) => holders?.members.includes(id) !== true) && (
        <button
          className="primary"
          disabled={enabling.isRunning}
          onClick={() => enabling.run(enable)}
        >
          {holders ? "Include all guardians" : "Turn on recovery"}
        </button>
      )}
      <Invite label="Invite a guardian" invite={(signal) => home.invite("guardian", { signal })} />
    </section>
  );
}
