/**
 * A form for one prompt. It does no validation itself, and shows the issues that the contract's
 * schema finds.
 */
import { ProtocolError } from "aura-choreography/client";
import { useActionState } from "react";
import type { ReactNode } from "react";

type Texts = Readonly<Record<string, string>>;

interface Props {
  readonly text: string;
  /** The caption of each input, keyed by the payload's field name. */
  readonly fields?: Texts;
  /** The handler that answers the prompt for each button, keyed by the button's caption. */
  readonly buttons: Readonly<Record<string, (entered: Texts) => Promise<void>>>;
  readonly deadline: number | undefined;
}

interface Attempt {
  readonly entered: Texts;
  readonly error?: ProtocolError;
}

export function Question({ text, fields = {}, buttons, deadline }: Props): ReactNode {
  const submit = async (_: Attempt, form: FormData): Promise<Attempt> => {
    const entered = Object.fromEntries([...form].filter(isText));
    try {
      await buttons[entered.button ?? ""]?.(entered);
      return { entered };
    } catch (error) {
      if (!(error instanceof ProtocolError)) throw error;
      return { entered, error };
    }
  };
  const [{ entered, error }, action, isPending] = useActionState(submit, { entered: {} });
  return (
    <form action={action}>
      <h2>{text}</h2>
      {Object.entries(fields).map(([name, caption]) => {
        const issue = error?.issues?.find(({ path }) => path[0] === name);
        return (
          <label key={name}>
            {caption}
            <input name={name} defaultValue={entered[name]} aria-invalid={issue !== undefined} />
            {issue && <small role="alert">{issue.message}</small>}
          </label>
        );
      })}
      <div>
        {Object.keys(buttons).map((caption) => (
          <button key={caption} name="button" value={caption} disabled={isPending}>
            {caption}
          </button>
        ))}
      </div>
      {deadline !== undefined && <small>Answer by {DATE.format(deadline)}</small>}
    </form>
  );
}

const DATE = new Intl.DateTimeFormat(undefined, { dateStyle: "medium", timeStyle: "short" });

function isText(entry: [string, FormDataEntryValue]): entry is [string, string] {
  return typeof entry[1] === "string";
}
