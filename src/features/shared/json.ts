import type * as z from 'zod';

type DeepReadonly<T> = T extends string | number | boolean | null | undefined
  ? T
  : unknown extends T
    ? T
    : { readonly [K in keyof T]: DeepReadonly<T[K]> };

/** The type of a use case's JSON result, from its schema. */
export type Json<Schema extends z.ZodType> = DeepReadonly<z.input<Schema>>;
