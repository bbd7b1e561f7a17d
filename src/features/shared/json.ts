export type { Json } from '#core/parsing/json.ts';
