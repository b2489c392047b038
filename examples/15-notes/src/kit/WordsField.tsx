import type { ReactNode } from "react";

interface Props {
  words: string;
  onChange: (words: string) => void;
}

/** The library reads the words as they are typed, so this field does not tidy them. */
export function WordsField({ words, onChange }: Props): ReactNode {
  return (
    <label>
      Your 24 words
      {/* Keeps the words from spelling services and the browser's saved forms. Without a `name`, they reach no URL. */}
      <textarea
        spellCheck={false}
        autoComplete="off"
        autoCorrect="off"
        autoCapitalize="off"
        placeholder="In order. The first four letters of each are enough."
        rows={4}
        required
        value={words}
        onChange={({ target }) => onChange(target.value)}
      />
    </label>
  );
}
