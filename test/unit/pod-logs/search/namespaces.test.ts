// A namespace that a query rules out is not reviewed, so one that it can match must never be ruled out.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { namespacesInLogql } from '../../../../src/pod-logs/search/logql/namespaces.ts';
import { namespacesIn } from '../../../../src/pod-logs/search/query/namespaces.ts';

const ALL = ['shop', 'shop-2', 'bank'];

test('the namespaces of a query', () => {
  const cases = {
    'namespace:="shop"': ['shop'],
    'namespace:Shop panic': ['shop'],
    'namespace:shop-2': ['shop-2'],
    'namespace:shop*': ALL,
    'namespace=shop': ALL,
    'connected to node:6379 namespace:bank': ['bank'],
    'panic namespace:bank pod:web': ['bank'],
    '(moved namespace:shop away) AND (namespace:="bank")': ['bank'],
    'moved namespace:shop away': ALL,
    'cannot list in namespace: shop': ALL,
    'NOT namespace:shop': ALL,
    'namespace:shop OR panic': ALL,
  };
  for (const [query, expected] of Object.entries(cases))
    assert.deepEqual(ALL.filter(namespacesIn(query)), expected, query);
});

test("the namespaces of LogQL's selectors", () => {
  const rate = (namespace) => `sum(rate({namespace="${namespace}"}[1m]))`;
  const cases = [
    [['{namespace="shop", app="web"}'], ['shop']],
    [['{namespace=~"(shop|bank)"}'], ['shop', 'bank']],
    [
      ['{namespace="shop"}', '{namespace="bank"}'],
      ['shop', 'bank'],
    ],
    [[`${rate('shop')} / ${rate('bank')} > 1`], ['shop', 'bank']],
    [['{namespace=~"shop.*"}'], ALL],
    [['{app="web", namespace!~"shop"}'], ALL],
    [['{app="web", namespace!="shop"}'], ALL],
  ];
  for (const [queries, expected] of cases)
    assert.deepEqual(ALL.filter(namespacesInLogql(queries)), expected, queries.join());
});
