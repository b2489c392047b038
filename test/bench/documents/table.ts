/** One workload's figures on both sides, and their ratios. */

export type Columns<Result> = Readonly<Record<string, (result: Result) => number>>;

export function printComparison<Result>(
  name: string,
  columns: Columns<Result>,
  [plain, aura]: readonly [Result, Result],
  print: (line: string) => void,
): void {
  const line = (head: string, cells: readonly string[]): void =>
    print(head.padEnd(38) + cells.map((cell) => cell.padStart(14)).join(""));
  const figures = Object.values(columns);
  const cells = (result: Result): string[] => figures.map((of) => of(result).toFixed(0));
  const ratios = figures.map((of) => `${(of(aura) / of(plain)).toFixed(2)} x`);
  line(name, Object.keys(columns));
  line("  automerge-repo", cells(plain));
  line("  documents(home)", cells(aura));
  line("", ratios);
}
