import { Condition, JsonPath } from 'aws-cdk-lib/aws-stepfunctions';

const PATH = Symbol('path');

/** A path in a run's state, with the type of its value. */
export interface Ref<out T> {
  readonly [PATH]: string;
  /** Does not exist at run time. It carries `T` for the compiler. */
  readonly type?: T;
}

/** A reference to a `T`, with references to its fields. */
export type Refs<T> = Ref<T> &
  (T extends string | number | boolean | null | readonly unknown[]
    ? unknown
    : { readonly [Field in keyof T]-?: Refs<T[Field]> });

/** Creates typed JSONPath references: `createStateRefs<RunState>().run.node` is `$.run.node`. */
export const createStateRefs = <State>(): Refs<State> => createJsonPathProxy('$');

/** The execution's id, which is the same in every retry. */
export const executionId: Ref<string> = createJsonPathProxy('$$.Execution.Id');

/** When the execution began. */
export const executionStartTime: Ref<string> = createJsonPathProxy('$$.Execution.StartTime');

/** The current item of a Map. */
export const getCurrentMapItemRef = <Item>(): Ref<Item> => createJsonPathProxy('$$.Map.Item.Value');

export const getJsonPath = (ref: Ref<unknown>): string => ref[PATH];

export const buildEqualsCondition = <T extends string>(ref: Ref<T>, value: NoInfer<T>): Condition =>
  Condition.stringEquals(getJsonPath(ref), value);

export const buildIsTrueCondition = (ref: Ref<boolean>): Condition => Condition.booleanEquals(getJsonPath(ref), true);

/** Makes a payload template from references. */
export const buildJsonPathPayload = (refs: Readonly<Record<string, Ref<unknown>>>): Record<string, unknown> =>
  Object.fromEntries(Object.entries(refs).map(([field, ref]) => [field, JsonPath.objectAt(getJsonPath(ref))]));

/** Creates a reference to `path`. Reading any field of it gives a reference to the nested path. */
function createJsonPathProxy<R extends Ref<unknown>>(path: string): R {
  return new Proxy({ [PATH]: path } as unknown as R, {
    get: (target, field) =>
      typeof field === 'string' ? createJsonPathProxy(`${path}.${field}`) : Reflect.get(target, field),
  });
}
