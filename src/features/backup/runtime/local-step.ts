import type { AnyStep } from '#core/step.ts';

/** A contract and its implementation. When `signal` aborts, the step should end soon, with any error. */
export interface LocalStep {
  readonly contract: AnyStep;
  readonly run: (input: never, signal: AbortSignal) => Promise<unknown>;
}

export type RuntimeEvent = { readonly state: string; readonly step: string } & (
  | { readonly kind: 'started'; readonly input: unknown }
  | { readonly kind: 'ended'; readonly input: unknown; readonly output: unknown }
  | { readonly kind: 'failed'; readonly input: unknown; readonly error: unknown }
);
