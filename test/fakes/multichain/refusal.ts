/** A JSON-RPC error response. */
export class Refusal extends Error {
  readonly code: number;
  constructor(code: number, message: string) {
    super(message);
    this.code = code;
  }
}

/** RPC handlers by method name. */
export type Methods = Readonly<Record<string, (...params: readonly unknown[]) => unknown>>;
