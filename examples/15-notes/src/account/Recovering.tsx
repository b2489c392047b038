import { useSyncExternalStore } from "react";
import type { ReactNode } from "react";
import { recoveryCode } from "../device/policy.ts";
import { Card } from "../ui/Card.tsx";
import type { AccountProps } from "./Members.tsx";
import { Waiting } from "./Waiting.tsx";

/** The screen that a new device shows until a kit or the guardians have recovered the account to it. */
export function Recovering({
  home,
  status,
  onRetry,
}: AccountProps & { onRetry: () => void }): ReactNode {
  const code = useSyncExternalStore(recoveryCode.subscribe, recoveryCode.get);
  const attempts = status.recoveries.filter(({ add }) => add.includes(home.id));
  if (attempts.length > 0 && attempts.every(({ state }) => state === "failed"))
    return (
      <Card title="The recovery was stopped">
        <p>Try your kit, or clear this site’s data and ask your guardian for a new code.</p>
        <button className="primary" onClick={onRetry}>
          I have a recovery kit
        </button>
      </Card>
    );
  return (
    <Card title="Recovering your notes…">
      <p>
        {code === undefined
          ? "Keep this tab open. Your notes will appear here."
          : "Read this code to your guardians. Once they agree, a waiting period lets your old devices object. Your notes then appear here."}
      </p>
      {code !== undefined && <p className="digits">{code}</p>}
      <Waiting home={home} status={status} />
    </Card>
  );
}
