import { createAccount, hasAccount } from "aura-choreography";
import { useState } from "react";
import type { ReactNode, SyntheticEvent } from "react";
import { FOLDER, RELAY } from "../settings.ts";
import { Card } from "../ui/Card.tsx";
import { Problem } from "../ui/Problem.tsx";
import { useTask } from "../ui/use-task.ts";
import { Join } from "./Join.tsx";

export function Welcome({ onDone }: { onDone: () => void }): ReactNode {
  const [name, setName] = useState("");
  const [isJoining, setJoining] = useState(false);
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
      await createAccount({ folder: FOLDER }, name, RELAY).catch(async (error: unknown) => {
        // If another tab has created the account first, continue with that account.
        if (!(await hasAccount({ folder: FOLDER }))) throw error;
      });
      finish();
    });
  }

  const nameField = (
    <label>
      Name of this device
      <input
        value={name}
        onChange={({ target }) => setName(target.value.toLowerCase().replace(/[^a-z\d]/g, "-"))}
        placeholder="laptop"
        maxLength={32}
        required
      />
    </label>
  );

  return (
    <Card title={isJoining ? "Join with a code" : "Notes that only you can read"}>
      {isJoining ? (
        <Join name={name} onJoined={finish}>
          {nameField}
        </Join>
      ) : (
        <form onSubmit={create}>
          <p>They are encrypted on your devices, and sync between them. There is no password.</p>
          {nameField}
          <Problem error={creating.error} />
          <button className="primary" disabled={creating.isRunning}>
            Create an account
          </button>
        </form>
      )}
      <button className="link" onClick={() => setJoining(!isJoining)}>
        {isJoining ? "Cancel" : "I have a code"}
      </button>
    </Card>
  );
}
