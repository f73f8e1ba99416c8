#!/bin/sh
# Signs the guest book every second, and prints how many entries it has. That number never falls
# unless a commit is lost. psql exits when its connection breaks, and Docker starts it again.
exec psql --quiet --tuples-only --no-align --set ON_ERROR_STOP=1 <<'END'
WITH signed AS (INSERT INTO entries DEFAULT VALUES)
SELECT 'entry ' || count(*) + 1 FROM entries \watch 1
END
