import { useState } from "react";
import type { ReactNode } from "react";
import type { AccountProps } from "../account/Members.tsx";
import { ask } from "../device/questions.ts";
import { Problem } from "../ui/Problem.tsx";
import { useTask } from "../ui/use-task.ts";
import { CheckWords } from "./CheckWords.tsx";
import { kitOrder } from "./NewKit.tsx";
import { useUnchecked } from "./unchecked.ts";

/** Lists the account's kits, with buttons to check, replace and revoke them. */
export function Kits({ home, status: { kits } }: AccountProps): ReactNode {
  const [check, setCheck] = useState<"closed" | "open" | "passed">("closed");
  const unchecked = useUnchecked();
  const revoking = useTask();

  async function revoke(id: string): Promise<void> {
    const text = "Its words will no longer restore your notes. This cannot be undone.";
    if (!(await ask({ title: `Revoke ${id}?`, text, yes: "Revoke", no: "Keep" }))) return;
    setCheck("closed");
    await home.revokeKit(id);
  }

  return (
    <section className="card">
      <h2>Recovery kit</h2>
      <p>
        24 words on paper that restore your notes. Replace a kit that you have lost, that somebody
        has seen, or that does not get ready.
      </p>
      <ul className="members">
        {kits.map(({ id, recoverable }) => (
          <li key={id}>
            <strong>{id}</strong>
            <span
              className={recoverable && !unchecked.includes(id) ? "state good" : "state warning"}
            >
              {unchecked.includes(id) ? "Not checked" : recoverable ? "Up to date" : "Not ready"}
            </span>
            <button
              className="link"
              aria-label={`Replace ${id}`}
              onClick={() => kitOrder.set({ replaces: id })}
            >
              Replace
            </button>
            <button
              className="link"
              aria-label={`Revoke ${id}`}
              disabled={revoking.isRunning}
              onClick={() => revoking.run(() => revoke(id))}
            >
              Revoke
            </button>
          </li>
        ))}
      </ul>
      <Problem error={revoking.error} />
      {check === "passed" && <p className="notice">These words restore all your notes.</p>}
      {kits.length === 0 ? (
        <button className="primary" onClick={() => kitOrder.set({})}>
          Make a recovery kit
        </button>
      ) : check === "open" ? (
        <CheckWords home={home} kits={kits} onRight={() => setCheck("passed")} />
      ) : (
        <button onClick={() => setCheck("open")}>Check my words</button>
      )}
    </section>
  );
}
