import type { ReactNode } from "react";

interface Props {
  name: string;
  onChange: (name: string) => void;
  placeholder?: string;
}

export function NameField({ name, onChange, placeholder = "laptop" }: Props): ReactNode {
  return (
    <label>
      Name of this device
      <input
        value={name}
        onChange={({ target }) => onChange(target.value.toLowerCase().replace(/[^a-z\d]/g, "-"))}
        placeholder={placeholder}
        maxLength={32}
        required
      />
    </label>
  );
}
