import { useRef, useState } from "react";
import type { ReactNode } from "react";
import { Problem } from "../ui/Problem.tsx";
import { useTask } from "../ui/use-task.ts";
import type { Notebook } from "./notebook.ts";

/**
 * Exports and imports notes. Both work offline, and on a device that was removed from the account.
 */
export function Backup({ notebook: { network } }: { notebook: Notebook }): ReactNode {
  const [passphrase, setPassphrase] = useState("");
  const [outcome, setOutcome] = useState<string>();
  const picker = useRef<HTMLInputElement>(null);
  const task = useTask();
  const options = passphrase === "" ? {} : { passphrase };

  function run(work: () => Promise<string>): void {
    setOutcome(undefined);
    task.run(() => work().then(setOutcome));
  }

  async function save(): Promise<string> {
    download("notes.auradocs", new Blob([await network.export(options)]));
    const { urls, isCurrent } = network.status();
    const caveat = isCurrent ? "" : " This device is not up to date, so there may be more.";
    return `Exported ${count(urls)}.${caveat}`;
  }

  async function load(file: File): Promise<string> {
    const { imported, skipped } = await network.import(await file.arrayBuffer(), options);
    const caveat = skipped.length === 0 ? "" : ` Skipped ${count(skipped)} that you had deleted.`;
    return `Imported ${count(imported)}.${caveat}`;
  }

  return (
    <>
      <p>
        An export has all notes on this device, with their history. Without a passphrase, anyone who
        has the file can read them.
      </p>
      <label>
        Passphrase of the file
        {/* Not masked: a typing error would lock the file for good. */}
        <input
          spellCheck={false}
          autoCapitalize="off"
          autoComplete="off"
          value={passphrase}
          onChange={({ target }) => setPassphrase(target.value)}
        />
      </label>
      <Problem error={task.error} />
      {outcome !== undefined && (
        <p className="notice" role="status">
          {outcome}
        </p>
      )}
      <div className="buttons">
        <button disabled={task.isRunning} onClick={() => run(save)}>
          Export notes
        </button>
        <button disabled={task.isRunning} onClick={() => picker.current?.click()}>
          Import notes
        </button>
      </div>
      <input
        ref={picker}
        type="file"
        hidden
        onChange={({ target }) => {
          const file = target.files?.[0];
          if (file !== undefined) run(() => load(file));
          // Lets the user choose the same file again, after a wrong passphrase.
          target.value = "";
        }}
      />
    </>
  );
}

function count({ length }: readonly unknown[]): string {
  return length === 1 ? "1 note" : `${length} notes`;
}

function download(name: string, contents: Blob): void {
  const href = URL.createObjectURL(contents);
  Object.assign(document.createElement("a"), { href, download: name }).click();
  URL.revokeObjectURL(href);
}
