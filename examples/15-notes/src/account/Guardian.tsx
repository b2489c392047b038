import type { DeviceInvitation } from "aura-choreography/agent";
import { useState } from "react";
import type { ReactNode } from "react";
import { Card } from "../ui/Card.tsx";
import { report } from "../ui/problems.ts";
import { Invite } from "./Invite.tsx";
import type { AccountProps } from "./Members.tsx";
import { Waiting } from "./Waiting.tsx";

export function Guardian({ home, status }: AccountProps): ReactNode {
  const [ticked, setTicked] = useState<readonly string[]>([]);
  const devices = home.constitution.voters.map(({ id }) => id);
  const lost = devices.filter((id) => ticked.includes(id));
  const isEntrusted = status.escrow?.members.includes(home.id) === true;
  const isRecovering = status.recoveries.some(({ state }) => state === "open");

  async function recover(signal: AbortSignal): Promise<DeviceInvitation> {
    const recovery = await home.recover(lost, { signal });
    recovery.recovered.catch((error: unknown) => signal.aborted || report(error));
    return recovery;
  }

  if (isRecovering)
    return (
      <Card title="A recovery is under way">
        <p>It ends after a waiting period, in which the owner can stop it. Keep this tab open.</p>
        <Waiting home={home} status={status} />
        <button onClick={() => void home.cancelRecovery().catch(report)}>Withdraw</button>
      </Card>
    );
  if (!isEntrusted)
    return (
      <Card title="You are a guardian">
        <p>Keep this tab open while the owner turns on recovery.</p>
      </Card>
    );
  return (
    <Card title="You are a guardian">
      <p>If the owner loses a device, make sure that it is really they who ask. Then start here.</p>
      <fieldset>
        <legend>Which devices are lost?</legend>
        {devices.map((id) => (
          <label key={id}>
            <input
              type="checkbox"
              checked={lost.includes(id)}
              onChange={({ target }) =>
                setTicked(target.checked ? [...lost, id] : lost.filter((other) => other !== id))
              }
            />
            {id}
          </label>
        ))}
      </fieldset>
      <Invite label="Start a recovery" invite={recover} disabled={lost.length === 0} />
    </Card>
  );
}
