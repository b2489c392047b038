import type { RecoveryKit } from "aura-choreography/agent";
import { useState } from "react";
import type { ReactNode } from "react";
import type { AccountProps } from "../account/Members.tsx";
import { Waiting } from "../account/Waiting.tsx";
import { Card } from "../ui/Card.tsx";
import { Problem } from "../ui/Problem.tsx";
import { report } from "../ui/problems.ts";
import { Store } from "../ui/store.ts";
import { useTask } from "../ui/use-task.ts";
import { CheckWords } from "./CheckWords.tsx";
import { Sheet } from "./Sheet.tsx";
import { setChecked } from "./unchecked.ts";

/** While this is set, the app shows `NewKit`. `replaces` is the id of a kit to revoke afterwards. */
export const kitOrder = new Store<{ replaces?: string } | undefined>(undefined);

/** Makes a kit, shows its words, and has them typed back. They exist only in this component's state. */
export function NewKit({
  home,
  status,
  replaces,
}: AccountProps & { replaces?: string }): ReactNode {
  const [shown, show] = useState<{ kit: RecoveryKit; step: "print" | "check" }>();
  const [cancel] = useState(() => new AbortController());
  const making = useTask();

  async function make(): Promise<void> {
    const kit = await home.makeRecoveryKit({ signal: cancel.signal });
    setChecked(kit.id, false);
    show({ kit, step: "print" });
  }

  function leave(): void {
    cancel.abort();
    kitOrder.set(undefined);
  }

  function finish(): void {
    // The old kit goes last, so that the account always has one whose words are on paper.
    if (replaces !== undefined) home.revokeKit(replaces).catch(report);
    leave();
  }

  if (shown?.step === "print")
    return <Sheet kit={shown.kit} onNext={() => show({ ...shown, step: "check" })} />;
  if (shown?.step === "check")
    return (
      <Card title="Check your copy">
        <p>Type the words from your paper, so that you find a mistake while you can correct it.</p>
        <CheckWords home={home} kits={[shown.kit]} onRight={finish} />
        <button className="link" onClick={() => show({ ...shown, step: "print" })}>
          Show the words again
        </button>
        <button className="link" onClick={leave}>
          Check later
        </button>
      </Card>
    );
  return (
    <Card title="Make a recovery kit">
      <p>
        Nobody can reset this account for you. A kit is 24 words on paper, which bring your notes
        back if you lose your devices or clear this browser’s data.
      </p>
      {replaces !== undefined && <p>The old kit is revoked once you have checked the new one.</p>}
      <Waiting home={home} status={status} />
      <Problem error={making.error} />
      <button className="primary" disabled={making.isRunning} onClick={() => making.run(make)}>
        Show my words
      </button>
      <button className="link" onClick={leave}>
        Not now
      </button>
    </Card>
  );
}
