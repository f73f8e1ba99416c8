CREATE TABLE initialised ();
