import { useSyncExternalStore } from "react";
import type { ReactNode } from "react";
import { questions } from "../device/questions.ts";

export function Question(): ReactNode {
  const [question] = useSyncExternalStore(questions.subscribe, questions.get);
  if (question === undefined) return null;
  const { title, text, digits, yes, no, answer } = question;
  return (
    <dialog
      className="card"
      aria-label={title}
      ref={(dialog) => dialog?.showModal()}
      onCancel={(event) => event.preventDefault()}
      onKeyDown={({ key }) => key === "Escape" && answer(false)}
      key={title}
    >
      {/* Takes the focus, so that a key meant for a note answers nothing. */}
      <h1 tabIndex={-1}>{title}</h1>
      <p>{text}</p>
      {digits !== undefined && <p className="digits">{digits}</p>}
      <div className="buttons">
        <button className="primary" onClick={() => answer(true)}>
          {yes}
        </button>
        <button onClick={() => answer(false)}>{no}</button>
      </div>
    </dialog>
  );
}
