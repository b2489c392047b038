/** A component that prints what `useRun` returns. */
import { createElement } from "react";
import type { ReactNode } from "react";
import { useRun } from "../../../hosts/react/index.ts";

export function RunView({ run }: { readonly run: Parameters<typeof useRun>[0] }): ReactNode {
  const { status, waitingFor, values, prompt, result, error } = useRun(run);
  const parts = [status, waitingFor.join(), prompt?.step, result, error?.reason];
  const known = Object.keys(values).join();
  return createElement("p", null, `${parts.filter(Boolean).join(" ")} [${known}]`);
}
