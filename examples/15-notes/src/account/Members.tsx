import type { Home, HomeStatus } from "aura-choreography";
import type { ReactNode } from "react";
import { ask } from "../device/questions.ts";
import { Problem } from "../ui/Problem.tsx";
import { useTask } from "../ui/use-task.ts";

export interface AccountProps {
  home: Home;
  status: HomeStatus;
}

type Member = HomeStatus["members"][number];

/** Lists the account's devices or its guardians, with a button to remove each. */
export function Members({
  home,
  status,
  kind,
}: AccountProps & { kind: Member["kind"] }): ReactNode {
  const members = status.members.filter((member) => member.kind === kind);
  const removing = useTask();

  async function remove({ id, online }: Member): Promise<void> {
    const isLost = kind === "device" && !online;
    // One of two devices cannot remove the other alone, or a thief with one device could evict the
    // owner's.
    if (isLost && members.length === 2)
      throw new Error(
        `Open Notes on ${id} first. If it is lost, replace it with your recovery kit or a guardian.`,
      );
    const text = "Your other devices may have to confirm this. It cannot be undone.";
    if (await ask({ title: `Remove ${id}?`, text, yes: "Remove", no: "Keep" }))
      await (isLost ? home.lost(id) : home.removeDevice(id));
  }

  return (
    <>
      <ul className="members">
        {members.map((member) => (
          <li key={member.id}>
            <strong>{member.id}</strong>
            <span className={member.online ? "state good" : "state"}>
              {member.id === home.id ? "This device" : member.online ? "Online" : "Offline"}
            </span>
            {member.id !== home.id && (
              <button
                className="link"
                aria-label={`Remove ${member.id}`}
                disabled={removing.isRunning}
                onClick={() => removing.run(() => remove(member))}
              >
                Remove
              </button>
            )}
          </li>
        ))}
      </ul>
      <Problem error={removing.error} />
    </>
  );
}
