CREATE TABLE entries (id bigserial PRIMARY KEY, at timestamptz DEFAULT now());
