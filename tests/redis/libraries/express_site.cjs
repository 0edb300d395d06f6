// An Express application with the pages that libraries_test.py describes.
// The package is only for `import`, which ignores NODE_PATH.
const { RedisStore } = require(`${process.env.NODE_PATH}/connect-redis/dist/connect-redis.js`);
const express = require('express');
const session = require('express-session');
const { createClient } = require('redis');

const client = createClient({ url: process.env.REDIS_URL });
client.on('error', (error) => console.error(error.message));

const app = express();
app.use(session({ store: new RedisStore({ client }), secret: 'only for this test', resave: false, saveUninitialized: false }));
app.get('/login/:name', (request, response) => {
  Object.assign(request.session, { user: request.params.name, visits: 0 });
  response.send('welcome');
});
app.get('/visit', ({ session: state }, response, next) => {
  if (!state.user) return response.send('nobody');
  ++state.visits;
  // By itself, express-session sends the page even if it cannot save the session.
  state.save((error) => (error ? next(error) : response.send(`${state.user} ${state.visits}`)));
});
app.get('/logout', (request, response) => request.session.destroy(() => response.send('goodbye')));

client.connect().then(() => app.listen(Number(process.env.PORT), '127.0.0.1'));
