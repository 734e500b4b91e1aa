{ Sends the lines of its input with client/other/gongji.pas, for judge.py. With three arguments, runs the samples. }
program driver;

{$mode objfpc}{$H+}

uses base64, DateUtils, gongji, hmac, sha1, SysUtils;

{ Sends a message to the gateway, signed with CSB. }
function Tell(const Gateway, Hospital, Text: string): string;
var
  Millis, Signed, Signature: string;
  Hash: TSHA1Digest;
begin
  Millis := IntToStr(DateTimeToUnix(Now, False)) + '000';
  Signed := '_api_access_key=' + Hospital + '&_api_name=fsi&_api_timestamp=' + Millis + '&_api_version=1.0.0';
  Hash := HMACSHA1Digest('made-up-sk', Signed);
  SetString(Signature, PChar(@Hash), SizeOf(Hash));
  Result := Send(Gateway, Text, ['_api_access_key', Hospital, '_api_name', 'fsi', '_api_timestamp', Millis,
    '_api_version', '1.0.0', '_api_signature', EncodeStringBase64(Signature)]).Text;
end;

var
  Line: string;
begin
  if ParamCount = 3 then
  begin
    Samples(ParamStr(1), ParamStr(2), ParamStr(3));
    Exit;
  end;
  Nodes := string(ParamStr(1)).Split(',');
  Fingerprint := GetEnvironmentVariable('FINGERPRINT');
  while not Eof do
  begin
    ReadLn(Line);
    if ParamCount = 2 then
      WriteLn(Tell(ParamStr(1), ParamStr(2), Line))
    else
      WriteLn(Outcome(Submit(Line)));
    Flush(Output);
  end;
end.
