// Records of several lines, with the pairs that each has. Those in the frames of a stack trace are none.
const FILE = '  File "/app/cart.py", line 7, in load';
const SOURCE = '    log.info("loaded user=%d items=%d", user, items)';

export const TRACED_LINES = {
  [`ERROR failed order=7\nTraceback (most recent call last):\n${FILE}\n${SOURCE}\nValueError: bad user=ann`]:
    ['order=7', 'user=ann'],
  [`failed\r\n${FILE}\r\n${SOURCE}\r\n    ^^^^\r\n${FILE}\r\n${SOURCE}\r\nKeyError: 3`]: [],
  [`${FILE}\n${SOURCE}`]: [],
  [`failed\n    | ${FILE}\n    | ${SOURCE}\n    | ValueError: bad user=ann`]: ['user=ann'],
  [`failed\n> ${FILE.trim()}\n${SOURCE}\n    │ └ <Cart id=7 >\n\nKeyError: 3`]: [],
  [`failed\n${FILE}\n    connect(host, service=cart , level=debug )`]: [],
  '/app/a.js:3\n  let user=load();\n  ^\n\nError: no cart=7\n    at f (/app/a.js:3:3)': ['cart=7'],
  'failed\n\tat shop.CartTest.with user=ann works(CartTest.kt:12)\nCaused by: bad cart=7': ['cart=7'],
  'panic: no cart=7\n\nmain.f()\n\t/app/a.go:12 +0x1d fp=0xc0 sp=0xb0 pc=0x4a': ['cart=7'],
  "failed cart=7\nStack trace:\n#0 /app/a.php(3): run('set user=%d')": ['cart=7'],
  [`failed\n${FILE} user=ann\n${SOURCE}`]: ['user=ann'],
  'bad settings\n  File "app.yaml", line 3 has key=port\n    value=80': ['key=port', 'value=80'],
  'failed\nmain.f()\n\t/app/a.go:12 +0x1d user=ann': ['user=ann'],
  'failed\n\tcart_test.go:12 retries=3': ['retries=3'],
  "failed\n#0 /app/a.php(3): run('f(x) id=%d', 7) user='ann' took=3 (cached)": ["user='ann'", 'took=3'],
  'failed\n#0 /app/a.php(3): run() user=ann\n#1 jobs.csv(7): skipped row=7': ['user=ann', 'row=7'],
  'failed\n\tat shop.Cart.load(Cart.java:12) user=ann': ['user=ann'],
  'giving up\n  at startup user=ann read app.yaml:12\n  at least tries=3 (app.yaml:12)': [
    'user=ann',
    'tries=3',
  ],
  'settings:\n    user=ann\n    port=80': ['user=ann', 'port=80'],
  'giving up\n  at try=3 host=db.example.com:5432': ['try=3', 'host=db.example.com:5432'],
  'failed\nhost=db:5432\nSELECT id=7\n   ^': ['host=db:5432', 'id=7'],
  'giving up\n  at least retries=3 by 12:30\n  File size=7': ['retries=3', 'size=7'],
  'failed err="no\n\tat f a=1 (A.kt:1)\n" user=ann': ['err=no\n\tat f a=1 (A.kt:1)\n', 'user=ann'],
};
