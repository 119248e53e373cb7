// The parts that the schemas of the contract are made of, and the TypeScript type of a schema.

export interface ObjectSchema<Properties, Optional> {
  readonly type: 'object';
  readonly properties: Properties;
  readonly required: readonly Exclude<keyof Properties, Optional>[];
  readonly additionalProperties: false;
}

/** The type of the values that a schema describes. Knows the keywords that are used below. */
export type ValueOf<Schema> = Schema extends { readonly enum: readonly (infer Value)[] }
  ? Value
  : Schema extends { readonly anyOf: readonly (infer Option)[] }
    ? ValueOf<Option>
    : Schema extends ObjectSchema<infer Properties, infer Optional>
      ? { readonly [Name in Exclude<keyof Properties, Optional>]: ValueOf<Properties[Name]> } & {
          readonly [Name in keyof Properties & Optional]?: ValueOf<Properties[Name]>;
        }
      : Schema extends { readonly items: infer Item }
        ? readonly ValueOf<Item>[]
        : Schema extends { readonly additionalProperties: infer Value }
          ? Readonly<Record<string, ValueOf<Value>>>
          : Schema extends { readonly type: infer Type }
            ? Primitive<Type>
            : never;

type Primitive<Type> = Type extends readonly (infer One)[]
  ? Primitive<One>
  : Type extends 'string'
    ? string
    : Type extends 'integer' | 'number'
      ? number
      : Type extends 'boolean'
        ? boolean
        : null;

/** An object that has all of these properties, except optional ones, and no others. */
export const object = <const Properties, const Optional extends keyof Properties = never>(
  properties: Properties,
  optional: readonly Optional[] = [],
): ObjectSchema<Properties, Optional> => ({
  type: 'object',
  properties,
  required: (Object.keys(properties as object) as (keyof Properties)[]).filter(
    (name): name is Exclude<keyof Properties, Optional> => !optional.some((one) => one === name),
  ),
  additionalProperties: false,
});

export const text = { type: 'string' } as const;
export const textOrNull = { type: ['string', 'null'] } as const;
export const flag = { type: 'boolean' } as const;
/** Without the format, generated clients in Go and Java use 32 bits. */
export const INT64 = { type: 'integer', format: 'int64' } as const;
export const count = { ...INT64, minimum: 0 } as const;
export const positive = { ...INT64, minimum: 1 } as const;
export const countOrNull = { type: ['integer', 'null'], format: 'int64', minimum: 0 } as const;
export const none = { type: 'null' } as const;
