import { expect, it } from "vitest";
import { readJson } from "../../cli/flags/json.ts";

const read = (json: string): unknown => readJson("--inputs", json, ".");

it.each([
  "9007199254740993",
  "-9007199254740993123",
  "9223372036854775808",
  "9223372036854776000",
  "9007199254740993.0",
  "9.007199254740993e15",
  "12345678901234567.89",
  "0.1234567890123456789",
  "1e400",
  "1E-400",
])("refuses %s without showing it, and reads it as a string", (number) => {
  expect(() => read(`{"a": "\\"", "ids": [1, ${number}]}`)).toThrow(
    /^--inputs: the number after "ids" would lose digits as a JavaScript number\. Write it as a string/,
  );
  expect(read(`{"ids": ["${number}"]}`)).toEqual({ ids: [number] });
});

it.each([
  "0",
  "-0.0",
  "0e5",
  "19.90",
  "0.10000000000000001",
  "9007199254740991",
  "10000000000000000000",
  "6.02214076E+23",
  "5e-324",
])("reads %s", (number) => {
  expect(read(`[${number}]`)).toEqual([Number(number)]);
});

it("refuses params that are too deep to pass on", () => {
  const json = "[".repeat(20_000) + "]".repeat(20_000);
  expect(() => readJson("--params", json, ".")).toThrow("--params is nested too deeply");
});
