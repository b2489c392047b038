import { createAccount, hasAccount } from "aura-choreography";
import { useState } from "react";
import type { ReactNode, SyntheticEvent } from "react";
import { kitOrder } from "./kit/NewKit.tsx";
import { Restore } from "./kit/Restore.tsx";
import { FOLDER, RELAY } from "./settings.ts";
import { Card } from "./ui/Card.tsx";
import { Problem } from "./ui/Problem.tsx";
import { useTask } from "./ui/use-task.ts";
import { Join } from "./account/Join.tsx";
import { NameField } from "./account/NameField.tsx";

export function Welcome({ onDone }: { onDone: () => void }): ReactNode {
  const [name, setName] = useState("");
  const [way, setWay] = useState<"create" | "join" | "restore">("create");
  const creating = useTask();

  function finish(): void {
    // Asks the browser not to evict this device's keys. Not every browser has this API.
    if ("storage" in navigator) void navigator.storage.persist();
    onDone();
  }

  function create(event: SyntheticEvent): void {
    event.preventDefault();
    creating.run(async () => {
      if (RELAY === undefined) throw new Error("Set VITE_RELAY to the URL of your relay.");
      try {
        await createAccount({ folder: FOLDER }, name, RELAY);
        kitOrder.set({});
      } catch (error) {
        // If another tab has created the account first, continue with that account.
        if (!(await hasAccount({ folder: FOLDER }))) throw error;
      }
      finish();
    });
  }

  const back = (): void => setWay("create");
  if (way === "restore") return <Restore onDone={finish} onCancel={back} />;
  if (way === "join")
    return (
      <Card title="Join with a code">
        <Join name={name} onJoined={finish}>
          <NameField name={name} onChange={setName} />
        </Join>
        <button className="link" onClick={back}>
          Cancel
        </button>
      </Card>
    );
  return (
    <Card title="Notes that only you can read">
      <form onSubmit={create}>
        <p>They are encrypted on your devices, and sync between them. There is no password.</p>
        <NameField name={name} onChange={setName} />
        <Problem error={creating.error} />
        <button className="primary" disabled={creating.isRunning}>
          Create an account
        </button>
      </form>
      <button className="link" onClick={() => setWay("restore")}>
        I have a recovery kit
      </button>
      <button className="link" onClick={() => setWay("join")}>
        I have a code
      </button>
    </Card>
  );
}
