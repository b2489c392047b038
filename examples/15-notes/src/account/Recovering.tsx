import { useSyncExternalStore } from "react";
import type { ReactNode } from "react";
import { recoveryCode } from "../device/policy.ts";
import { Card } from "../ui/Card.tsx";
import type { AccountProps } from "./Members.tsx";
import { Waiting } from "./Waiting.tsx";

/** The screen that a new device shows until the guardians have recovered the account to it. */
export function Recovering({ home, status }: AccountProps): ReactNode {
  const code = useSyncExternalStore(recoveryCode.subscribe, recoveryCode.get);
  const attempts = status.recoveries.filter(({ add }) => add.includes(home.id));
  if (attempts.length > 0 && attempts.every(({ state }) => state === "failed"))
    return (
      <Card title="The recovery was stopped">
        <p>Clear this site’s data in your browser, and ask your guardian for a new code.</p>
      </Card>
    );
  return (
    <Card title="Recovering your notes…">
      <p>
        Read this code to your guardians. Once they agree, a waiting period lets your old devices
        object. Your notes then appear here.
      </p>
      {code !== undefined && <p className="digits">{code}</p>}
      <Waiting home={home} status={status} />
    </Card>
  );
}
